package daemon

var usualHTTP = shareFiles(plentyOfFiles, true, true).http
