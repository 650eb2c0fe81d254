package models

import (
	"context"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/shopspring/decimal"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
)

func TestMoneyIsPlainData(t *testing.T) {
	type invoice struct {
		Net      pgtype.Numeric
		Tax      decimal.Decimal
		Discount decimal.NullDecimal
		Fee      *decimal.Decimal
	}
	synctest.Test(t, func(t *testing.T) {
		invoices, err := local.New(clustertest.Start(t, 1)[0], "invoices", local.Options[int, invoice]{
			Load: func(context.Context, int) (invoice, error) {
				one := decimal.New(1, 0)
				return invoice{pgtype.Numeric{Int: big.NewInt(-1), Valid: true}, one, decimal.NewNullDecimal(one), &one}, nil
			},
		})
		check(t, err)
		for range 2 {
			v, err := invoices.Get(t.Context(), 1)
			check(t, err)
			if got := v.Net.Int.String() + v.Tax.String() + v.Discount.Decimal.String() + v.Fee.String(); got != "-1111" {
				t.Errorf("got %s", got)
			}
			v.Net.Int.SetInt64(2)
			v.Tax.BigInt().SetInt64(2)
			v.Tax.Coefficient().SetInt64(2)
			two, err := decimal.New(2, 0).MarshalBinary()
			check(t, err)
			check(t, v.Tax.UnmarshalBinary(two))
			check(t, v.Discount.Scan("2"))
			check(t, v.Fee.UnmarshalJSON([]byte("2")))
		}
	})
}

func TestRefusalsOfModelsAndMessagesNameTheirRemedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := clustertest.Start(t, 1)[0]
		_, ofModels := local.New(node, "users", local.Options[int, []*user]{})
		_, ofMessage := local.New(node, "values", local.Options[int, *structpb.Value]{})
		for want, err := range map[string]error{"local.Copy[[]*models.user]": ofModels, "proto.CloneOf[*structpb.Value]": ofMessage} {
			if err == nil || !strings.Contains(err.Error(), "Options.Clone to "+want) {
				t.Errorf("got %v, want the remedy %s", err, want)
			}
		}
	})
}
