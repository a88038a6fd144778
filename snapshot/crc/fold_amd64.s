//go:build !portable

#include "textflag.h"

// FOLD moves the 16 bytes in lane forward by one block, and adds the bytes at offset in the next block. X4 has the factors.
#define FOLD(lane, offset) \
	MOVO      lane, X5      \
	PCLMULQDQ $0x00, X4, lane \
	PCLMULQDQ $0x11, X4, X5 \
	MOVOU     offset(SI), X6 \
	PXOR      X5, lane      \
	PXOR      X6, lane

// func fold(folded *[64]byte, crc uint64, p []byte, factors *[2]uint64)
TEXT ·fold(SB), NOSPLIT, $0-48
	MOVQ  p_base+16(FP), SI
	MOVQ  p_len+24(FP), CX
	MOVQ  factors+40(FP), AX
	MOVOU (AX), X4
	MOVQ  crc+8(FP), AX
	MOVQ  AX, X5
	MOVOU (SI), X0
	MOVOU 16(SI), X1
	MOVOU 32(SI), X2
	MOVOU 48(SI), X3
	PXOR  X5, X0
	SUBQ  $64, CX

next:
	ADDQ $64, SI
	FOLD(X0, 0)
	FOLD(X1, 16)
	FOLD(X2, 32)
	FOLD(X3, 48)
	SUBQ $64, CX
	JNZ  next

	MOVQ  folded+0(FP), DI
	MOVOU X0, (DI)
	MOVOU X1, 16(DI)
	MOVOU X2, 32(DI)
	MOVOU X3, 48(DI)
	RET
