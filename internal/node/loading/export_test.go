package loading

const MaxHung = maxHung

var ErrHung = errHung
