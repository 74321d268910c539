//go:build long

#include "textflag.h"

TEXT ·wrapClockGettime(SB), NOSPLIT, $0-0
	MOVQ	runtime·vdsoClockgettimeSym(SB), AX
	MOVQ	AX, ·kernelClockGettime(SB)
	LEAQ	clockGettime<>(SB), AX
	MOVQ	AX, runtime·vdsoClockgettimeSym(SB)
	RET

// Called like a C function: DI is the clock, and SI points to the result.
TEXT clockGettime<>(SB), NOSPLIT|NOFRAME, $0
	PUSHQ	DI
	PUSHQ	SI
	PUSHQ	SI	// aligns the stack
	MOVQ	·kernelClockGettime(SB), AX
	CALL	AX
	POPQ	SI
	POPQ	SI
	POPQ	DI
	TESTL	DI, DI	// CLOCK_REALTIME is 0
	JNE	done
	MOVQ	·offsetSeconds(SB), CX
	ADDQ	CX, (SI)
done:
	RET
