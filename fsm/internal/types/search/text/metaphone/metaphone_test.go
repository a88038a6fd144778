package metaphone

import (
	"strings"
	"testing"
)

// examples lists words with the two codes that Redis computes.
const examples = `
jon:JN:AN john:JN:AN smith:SM0:XMT schmidt:XMT:SMT philip:FLP:FLP filip:FLP:FLP abbey:AP:AP schumacher:XMKR:XMKR bach:PK:PK
caesar:SSR:SSR chianti:KNT:KNT fuchs:FKS:FKS michael:MKL:MXL chemist:KMST:KMST chore:XR:XR schach:XK:XK orchid:ARKT:ARKT
architect:ARKT:ARKT technique:TKNK:TKNK chair:XR:XR mchugh:MK:MK much:MK:MK czech:SK:XK focaccia:FKX:FKX accent:AKSN:AKSN
success:SKSS:SKSS gucci:KX:KX bacchus:PKS:PKS mccoy:MK:MK mccellan:MKSL:MKSL back:PK:PK ancient:ANSN:ANXN city:ST:ST cat:KT:KT
edge:AJ:AJ edgar:ATKR:ATKR width:AT:FT dog:TK:TK offer:AFR:AFR ghislaine:JLN:JLN ghost:KST:KST burgher:PRKR:PRKR dough:T:T
tough:TF:TF night:NT:NT ugh:AK:AK gnome:NM:NM agnes:AKNS:ANS sign:SN:SKN cagney:KKN:KKN wagner:AKNR:FKNR tagliaro:TKLR:TLR
gerald:KRLT:JRLT anger:ANKR:ANJR danger:TNJR:TNKR biology:PLJ:PLK schlegel:XLKL:SLKL target:TRKT:TRKT rogier:RJ:RJR
ginger:KNKR:JNJR baggio:PJ:PK egg:AK:AK ahead:AHT:AHT oh:A:A jose:HS:HS joseph:JSF:HSF bajador:PJTR:PHTR raj:RJ:R hajji:HJ:HJ
fjord:FJRT:FJRT knee:N:N bookkeeper:PKPR:PKPR castillo:KSTL:KST valle:FL:F caballero:KPLR:KPR tall:TL:TL thumb:0M:TM
number:NMR:NMR hammer:HMR:HMR inn:AN:AN pneumatic:NMTK:NMTK psalm:SLM:SLM campbell:KMPL:KMPL iraqqi:ARK:ARK xavier:SF:SFR
maier:MR:MR error:ARR:ARR island:ALNT:ALNT sugar:XKR:SKR mosheim:MSM:MSM ship:XP:XP asia:AS:AX kasia:KS:KS szabo:SP:XP snow:SN:XNF
schenker:XNKR:SKNK school:SKL:SKL schlep:XLP:SLP scheisse:XS:XS science:SNS:SNS scare:SKR:SKR dubois:TP:TPS miss:MS:MS
nation:NXN:NXN match:MX:MX thomas:TMS:TMS matthew:M0:MTF mutt:MT:MT savvy:SF:SF wright:RT:RT awry:AR:AR witz:ATS:FFX water:ATR:FTR
what:AT:AT arrow:AR:ARF markowski:MRKS:MRKF schwarz:XRS:XFRT horowitz:HRTS:HRFX xenon:SNN:SNN bordeaux:PRT:PRT excel:AKSL:AKSL
box:PKS:PKS zhao:J:J pizza:PS:PTS kazan:KSN:KTSN fuzz:FS:FS zoo:S:S über:PR:PR 42:: 日本::`

func TestCodes(t *testing.T) {
	for example := range strings.FieldsSeq(examples) {
		word, want, _ := strings.Cut(example, ":")
		if primary, secondary := Codes(word); primary+":"+secondary != want {
			t.Errorf("%s: got %s:%s, want %s", word, primary, secondary, want)
		}
	}
}

// TestEscapedCharacters: a term can contain spaces, and the characters that have a meaning in patterns.
func TestEscapedCharacters(t *testing.T) {
	for _, c := range [][2]string{{"", ""}, {"san jacinto", "SNHS"}, {"van thal", "FNTL"}, {"mac gregor", "MKRK"}, {"b^a", "P"}, {"umb$", "AMP"}} {
		if got, _ := Codes(c[0]); got != c[1] {
			t.Errorf("%q: got %q, want %q", c[0], got, c[1])
		}
	}
}
