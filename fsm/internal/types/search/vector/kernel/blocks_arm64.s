//go:build !portable

#include "go_asm.h"
#include "textflag.h"

// R0, R1 and R2 point into a, b and next. R3 has the bytes that are left, and R5 the Term.
// V0 to V7 are the lanes. V16 and V17 have 8 elements of a, and V18 and V19 have 8 of b.

// Instructions in forms that the assembler lacks. The arguments are numbers of vector registers, and the destination comes last.
#define FADD4S(n, m, d) WORD $(0x4e20d400 | m<<16 | n<<5 | d)
#define FSUB4S(n, m, d) WORD $(0x4ea0d400 | m<<16 | n<<5 | d)
#define FMUL4S(n, m, d) WORD $(0x6e20dc00 | m<<16 | n<<5 | d)
#define SCVTF4S(n, d)   WORD $(0x4e21d800 | n<<5 | d)
#define SXTL8H(n, d)    WORD $(0x0f08a400 | n<<5 | d)
#define UXTL8H(n, d)    WORD $(0x2f08a400 | n<<5 | d)

// WIDEN applies one of these instructions to both halves of register n, with the results in n and n+1.
#define FCVTL 0x0e217800
#define SHLL  0x2e613800
#define SXTL  0x0f10a400
#define WIDEN(op, n) WORD $(op | 1<<30 | n<<5 | (n+1)); WORD $(op | n<<5 | n)

// These load 8 elements of a and of b as float32, and advance R0 and R1.
#define HALVES(op)      VLD1.P 16(R0), [V16.H8]; VLD1.P 16(R1), [V18.H8]; WIDEN(op, 16); WIDEN(op, 18)
#define INTEGERS(op, n) op(n, n); WIDEN(SXTL, n); SCVTF4S(n, n); SCVTF4S((n+1), (n+1))
#define BYTES(op)       VLD1.P 8(R0), [V16.B8]; VLD1.P 8(R1), [V18.B8]; INTEGERS(op, 16); INTEGERS(op, 18)
#define FLOAT32         VLD1.P 32(R0), [V16.S4, V17.S4]; VLD1.P 32(R1), [V18.S4, V19.S4]
#define FLOAT16         HALVES(FCVTL)
#define BFLOAT16        HALVES(SHLL)
#define INT8            BYTES(SXTL8H)
#define UINT8           BYTES(UXTL8H)

// These add 4 terms to sum.
#define PRODUCT(x, y, sum) FMUL4S(x, y, x); FADD4S(sum, x, sum)
#define SQUARE(x, y, sum)  FSUB4S(x, y, x); PRODUCT(x, x, sum)

// LOOP sums all blocks, for elements of size bytes.
#define LOOP(label, LOAD, size, TERM) \
label: \
	PRFM (R2), PLDL1KEEP; \
	PRFM (16*size)(R2), PLDL1KEEP; \
	LOAD; TERM(16, 18, 0); TERM(17, 19, 1); \
	LOAD; TERM(16, 18, 2); TERM(17, 19, 3); \
	LOAD; TERM(16, 18, 4); TERM(17, 19, 5); \
	LOAD; TERM(16, 18, 6); TERM(17, 19, 7); \
	ADD  $(32*size), R2; \
	SUBS $(32*size), R3; \
	BGT  label; \
	B    fold

// LOOPS chooses the loop for the Term.
#define LOOPS(products, squares, LOAD, size) \
	CMP $const_Product, R5; \
	BNE squares; \
	LOOP(products, LOAD, size, PRODUCT); \
	LOOP(squares, LOAD, size, SQUARE)

// func sumBlocks(f Format, t Term, a, b, next string) float32
TEXT ·sumBlocks(SB), NOSPLIT, $0-60
	MOVBU f+0(FP), R4
	MOVBU t+1(FP), R5
	MOVD  a_base+8(FP), R0
	MOVD  a_len+16(FP), R3
	MOVD  b_base+24(FP), R1
	MOVD  next_base+40(FP), R2
	VMOVI $0, V0.B16
	VMOVI $0, V1.B16
	VMOVI $0, V2.B16
	VMOVI $0, V3.B16
	VMOVI $0, V4.B16
	VMOVI $0, V5.B16
	VMOVI $0, V6.B16
	VMOVI $0, V7.B16

	CMP $const_Float32, R4
	BEQ float32
	CMP $const_Float16, R4
	BEQ float16
	CMP $const_BFloat16, R4
	BEQ bfloat16
	CMP $const_Int8, R4
	BEQ int8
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
	FADD4S(0, 4, 0); FADD4S(1, 5, 1); FADD4S(2, 6, 2); FADD4S(3, 7, 3) // 16 lanes are left
	FADD4S(0, 2, 0); FADD4S(1, 3, 1)                                   // 8
	FADD4S(0, 1, 0)                                                    // 4
	VDUP  V0.D[1], V1.D2
	FADD4S(0, 1, 0)                                                    // 2
	VDUP  V0.S[1], V1.S4
	FADDS F1, F0
	FMOVS F0, ret+56(FP)
	RET

// func prefetch(vector string)
TEXT ·prefetch(SB), NOSPLIT, $0-16
	MOVD vector_base+0(FP), R0
	MOVD vector_len+8(FP), R1
	ADD  R0, R1
	SUB  $1, R1
	PRFM (R0), PLDL1KEEP
	PRFM (R1), PLDL1KEEP
	RET
