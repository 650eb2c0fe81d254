package cluster

import (
	"context"
	"reflect"
	"testing"
)

// Config and Options are copied field by field. A new field that is left out would have no effect.
func TestEverySettingReachesTheNode(t *testing.T) {
	var cfg Config
	fill(t, &cfg)
	cfg.Observer = silentObserver{}
	wantAllCopied(t, cfg, cfg.forNode())

	var o Options[string]
	fill(t, &o)
	o.Codec = unusedCodec{}
	wantAllCopied(t, o, o.forNode())
}

type silentObserver struct{}

func (silentObserver) Begin(ctx context.Context, _ *Step) (context.Context, func(error)) {
	return ctx, nil
}

type unusedCodec struct{ Codec[string] }

// fill gives each exported field of a struct a value of its own, but for interfaces.
func fill(t *testing.T, pointer any) {
	t.Helper()
	v := reflect.ValueOf(pointer).Elem()
	for i := range v.NumField() {
		field := v.Field(i)
		name := v.Type().Field(i).Name
		if !field.CanSet() {
			continue
		}
		switch field.Kind() {
		case reflect.Interface:
		case reflect.Bool:
			field.SetBool(true)
		case reflect.Int, reflect.Int64:
			field.SetInt(int64(i + 1))
		case reflect.Float64:
			field.SetFloat(float64(i + 1))
		case reflect.String:
			field.SetString(name)
		case reflect.Slice:
			field.Set(reflect.ValueOf([]string{name}))
		case reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
		case reflect.Func:
			field.Set(reflect.MakeFunc(field.Type(), func([]reflect.Value) []reflect.Value { return nil }))
		default:
			t.Fatalf("the test cannot fill %s", name)
		}
	}
}

func wantAllCopied(t *testing.T, public, inner any) {
	t.Helper()
	from := reflect.ValueOf(public)
	for i := range from.NumField() {
		field := from.Type().Field(i)
		if !field.IsExported() {
			continue
		}
		copied := reflect.ValueOf(inner).FieldByName(field.Name)
		if !copied.IsValid() || copied.IsZero() {
			t.Errorf("%T.%s does not reach the node", public, field.Name)
			continue
		}
		if copied.Kind() != reflect.Func && !reflect.DeepEqual(copied.Interface(), from.Field(i).Interface()) {
			t.Errorf("%T.%s reaches the node as %v, want %v", public, field.Name, copied, from.Field(i))
		}
	}
}
