import { counted } from "../../base/format.ts"
import { firstFew } from "../../base/text.ts"
import type { Notice } from "../../model/notice.ts"
import type { WatchEntry } from "./watch-table.ts"

/** The most addresses that a notice names, so that it fits into a message. */
const SHOWN = 8

const describe = ({ network, written: { address, name } }: WatchEntry): string =>
  `${name === undefined ? address : `${name} (${address})`} on ${network}`

/** Says which addresses are no longer watched. There is at least one. */
export const unwatchedNotice = (unwatched: ReadonlyArray<WatchEntry>, deletedWatches: ReadonlySet<string>): Notice => {
  const { name, address } = unwatched[0]!.written
  const subject =
    unwatched.length === 1 ? `${name ?? address} is` : `${counted(unwatched.length, "address", "addresses")} are`
  const causes = [...new Set(unwatched.map(({ watch }) => watch))].map(
    (watch) => `${watch} was ${deletedWatches.has(watch) ? "deleted" : "changed"}`,
  )
  return {
    title: `${subject} no longer watched`,
    text: `The watch ${firstFew(causes, 3)}, and no longer covers ${firstFew(unwatched.map(describe), SHOWN)}.`,
  }
}
