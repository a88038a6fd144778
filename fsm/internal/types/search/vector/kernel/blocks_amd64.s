//go:build !portable

#include "go_asm.h"
#include "textflag.h"

// SI, DI and DX point into a, b and next. CX has the bytes that are left, and BX the Term.
// Y0 to Y3 are the lanes, Y4 to Y7 a block of a, and Y8 to Y11 a block of b.

// These load 8 elements as float32.
#define FLOAT32(from, to)  VMOVUPS from, to
#define FLOAT16(from, to)  VCVTPH2PS from, to
#define BFLOAT16(from, to) VPMOVZXWD from, to; VPSLLD $16, to, to
#define INT8(from, to)     VPMOVSXBD from, to; VCVTDQ2PS to, to
#define UINT8(from, to)    VPMOVZXBD from, to; VCVTDQ2PS to, to

// These add 8 terms to sum.
#define PRODUCT(x, y, sum) VMULPS y, x, x; VADDPS x, sum, sum
#define SQUARE(x, y, sum)  VSUBPS y, x, x; PRODUCT(x, x, sum)

// LOOP sums all blocks, for elements of size bytes.
#define LOOP(label, LOAD, size, TERM) \
label: \
	PREFETCHT0 (DX); \
	PREFETCHT0 (16*size)(DX); \
	LOAD((0*size)(SI), Y4);  LOAD((0*size)(DI), Y8);   TERM(Y4, Y8, Y0); \
	LOAD((8*size)(SI), Y5);  LOAD((8*size)(DI), Y9);   TERM(Y5, Y9, Y1); \
	LOAD((16*size)(SI), Y6); LOAD((16*size)(DI), Y10); TERM(Y6, Y10, Y2); \
	LOAD((24*size)(SI), Y7); LOAD((24*size)(DI), Y11); TERM(Y7, Y11, Y3); \
	ADDQ $(32*size), SI; \
	ADDQ $(32*size), DI; \
	ADDQ $(32*size), DX; \
	SUBQ $(32*size), CX; \
	JGT  label; \
	JMP  fold

// LOOPS chooses the loop for the Term.
#define LOOPS(products, squares, LOAD, size) \
	CMPB BX, $const_Product; \
	JNE  squares; \
	LOOP(products, LOAD, size, PRODUCT); \
	LOOP(squares, LOAD, size, SQUARE)

// func sumBlocksAVX2(f Format, t Term, a, b, next string) float32
TEXT ·sumBlocksAVX2(SB), NOSPLIT, $0-60
	MOVBLZX f+0(FP), AX
	MOVBLZX t+1(FP), BX
	MOVQ    a_base+8(FP), SI
	MOVQ    a_len+16(FP), CX
	MOVQ    b_base+24(FP), DI
	MOVQ    next_base+40(FP), DX
	VXORPS  Y0, Y0, Y0
	VXORPS  Y1, Y1, Y1
	VXORPS  Y2, Y2, Y2
	VXORPS  Y3, Y3, Y3

	CMPB AX, $const_Float32
	JEQ  float32
	CMPB AX, $const_Float16
	JEQ  float16
	CMPB AX, $const_BFloat16
	JEQ  bfloat16
	CMPB AX, $const_Int8
	JEQ  int8
	LOOPS(uint8Products, uint8Squares, UINT8, 1)

int8:
	LOOPS(int8Products, int8Squares, INT8, 1)

bfloat16:
	LOOPS(bfloat16Products, bfloat16Squares, BFLOAT16, 2)

float16:
	LOOPS(float16Products, float16Squares, FLOAT16, 2)

float32:
	LOOPS(float32Products, float32Squares, FLOAT32, 4)

fold:
	VADDPS       Y2, Y0, Y0
	VADDPS       Y3, Y1, Y1 // 16 lanes are left
	VADDPS       Y1, Y0, Y0 // 8
	VEXTRACTF128 $1, Y0, X1
	VADDPS       X1, X0, X0 // 4
	VMOVHLPS     X0, X0, X1
	VADDPS       X1, X0, X0 // 2
	VMOVSHDUP    X0, X1
	VADDSS       X1, X0, X0
	VZEROUPPER
	MOVSS        X0, ret+56(FP)
	RET

// func prefetch(vector string)
TEXT ·prefetch(SB), NOSPLIT, $0-16
	MOVQ       vector_base+0(FP), AX
	MOVQ       vector_len+8(FP), CX
	PREFETCHT0 (AX)
	PREFETCHT0 -1(AX)(CX*1)
	RET
