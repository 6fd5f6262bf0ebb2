/* The limits of a file of rows. They are apart from its reader, which --help need not load. */
import { formatCount } from "../../../../../core/base/for-server.ts"

export const MAX_ROWS = 1_000_000
export const MAX_MEBIBYTES = 256

export const ROWS_HELP = `A CSV or JSON file with the ledger's rows of this network: id and block, and optionally hash, address, asset and amount. At most ${formatCount(MAX_ROWS)} rows and ${MAX_MEBIBYTES} MiB.`
