// Package local caches the results of queries in each replica, and invalidates them on all replicas when their source changes.
//
// Values are any Go value, and are never encoded. So callers share them, and must not change them, unless Options.Clone is set.
// A miss sends no message, because each replica runs its own queries. For a query that is too expensive for that, use a
// shared cache of package cluster. docs/database.md is the manual.
//
//	products, err := local.New(node, "products", local.Options[int64, Product]{LoadMany: loadProducts})
//
//	p, err := products.Get(ctx, 7)
//	commit := func(context.Context) error { return tx.Commit() }
//	err = node.Change(ctx, commit, products.ForKeys(7))
//
// Code that queries at the place of the call needs no loader, and uses [Cache.GetOrLoad].
//
// # Keys
//
// A key is a string, an integer, a bool, an encoding.TextMarshaler such as a UUID, or a struct of these. A key's text names it
// between replicas and in the outbox:
//
//   - A string is its own text, and an integer is decimal, whatever methods their types have.
//   - The text of another type with MarshalText is the result of that method. The type must have no pointers.
//   - Any other bool is true or false.
//   - The fields of a struct are sorted by their names, in lower case and without underscores. Their texts are joined with
//     colons, and a backslash is put before each colon and backslash in them. So {TenantID: 3, ID: "a:b"} is `a\:b:3`.
//     The fields of an inner struct count as those of the outer one, and a struct with one field has just that field's text.
//
// If a release renames or adds a field, its texts differ from those of the last one. So during that deploy, each change of
// keys invalidates the whole cache on the replicas of the other release.
//
// If a key's text is empty or has over 4,096 bytes, or if MarshalText fails, its value is loaded for each call.
package local
