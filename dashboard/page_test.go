package dashboard

import (
	"strings"
	"testing"
)

func TestPolicyHoldsInACheckoutWithCRLF(t *testing.T) {
	style := strings.NewReplacer("\r", "", "\n", "\r\n").Replace(pageFile("page.css"))
	if !strings.Contains(thePage.policy, hash(style)) {
		t.Error("the hash depends on the line endings, which a browser does not see")
	}
}
