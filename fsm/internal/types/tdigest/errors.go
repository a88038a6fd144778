package tdigest

// The errors for clients.
const (
	errNotFound = "ERR T-Digest: key does not exist"
	errExists   = "ERR T-Digest: key already exists"
	errOverflow = "ERR T-Digest: overflow detected"

	// TDIGEST.CREATE and TDIGEST.MERGE
	errKeyword             = "ERR T-Digest: wrong keyword"
	errCompression         = "ERR T-Digest: error parsing compression parameter"
	errCompressionRange    = "ERR T-Digest: compression parameter needs to be a positive integer"
	errTooLarge            = "ERR T-Digest: allocation failed"
	errDestinationTooLarge = "ERR T-Digest: allocation of destination digest failed"
	errNumKeys             = "ERR T-Digest: error parsing numkeys"
	errNumKeysRange        = "ERR T-Digest: numkeys needs to be a positive integer"

	// TDIGEST.ADD
	errObservation      = "ERR T-Digest: error parsing val parameter"
	errObservationRange = "ERR T-Digest: val parameter needs to be a finite number"

	// The estimates
	errQuantile      = "ERR T-Digest: error parsing quantile"
	errQuantileRange = "ERR T-Digest: quantile should be in [0,1]"
	errCDF           = "ERR T-Digest: error parsing cdf"
	errValue         = "ERR T-Digest: error parsing value"
	errRank          = "ERR T-Digest: error parsing rank"
	errRankRange     = "ERR T-Digest: rank needs to be non negative"
	errLowCut        = "ERR T-Digest: error parsing low_cut_percentile"
	errHighCut       = "ERR T-Digest: error parsing high_cut_percentile"
	errCutRange      = "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]"
	errCutOrder      = "ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile"
)
