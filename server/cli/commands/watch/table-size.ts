/* Tells from its first bytes that a table is too large for a watch. Parsing a million rows would take minutes. */
import { formatCount } from "../../../../core/base/for-server.ts"
import { MAX_WATCHED_ADDRESSES, tooLarge } from "../../../../core/model/for-server.ts"

/**
 * The most lines of a table that may look like an address. It has room for titles and notes that do. A table that is
 * just over the limit is refused once it is parsed.
 */
const MAX_ADDRESS_LINES = MAX_WATCHED_ADDRESSES + 100

/** The most lines of a table. A cell with notes can have several, and so has an object in JSON. */
const MAX_LINES = 10 * MAX_WATCHED_ADDRESSES

/** The longest line of a table. It has room for all addresses of a watch as one array of JSON. */
const MAX_LINE_BYTES = 2 * 2 ** 20

/** Returns a function that takes the chunks of one table in turn, and returns why the table is refused, or null. */
export const makeSizeCheck = (): ((chunk: Buffer) => string | null) => {
  let unfinished = ""
  let lines = 0
  let addressLines = 0
  return (chunk) => {
    const [first, ...others] = chunk.toString("latin1").split(/[\r\n]/)
    const finished = [unfinished + first!, ...others]
    if (finished[0]!.length > MAX_LINE_BYTES)
      return `has a line that ${tooLarge(MAX_LINE_BYTES)}; write one address in each line`
    unfinished = finished.pop()!
    for (const line of finished) {
      if (/^[\s,;"]*(?:$|#|\/\/)/.test(line)) continue
      lines++
      if (/[\da-z]{25}/i.test(line)) addressLines++
    }
    const most = formatCount(MAX_WATCHED_ADDRESSES)
    if (addressLines > MAX_ADDRESS_LINES)
      return `has more than ${most} addresses, which is the limit of a watch; keep only the rows that are yours`
    return lines > MAX_LINES ? `has more than ${formatCount(MAX_LINES)} rows; a watch takes at most ${most}` : null
  }
}
