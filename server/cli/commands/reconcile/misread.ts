/*
 * Refuses a file whose differences come from how it was exported, because their remedies would harm a sound ledger.
 * Only rows that differ are refused: a user's source may have any text for an asset, and old rows may be negative.
 */
import { Effect } from "effect"
import { oneLine } from "../../../../core/base/for-server.ts"
import type { Entry, Snapshot } from "./ledger.ts"
import { contentOf, wrongColumns } from "./pairing.ts"
import { refusalOf } from "./rows.ts"
import { isAddress } from "./rows/assets.ts"
import type { Setting } from "./setting.ts"
import { differs, type Judged } from "./verdict.ts"

/** What a reversal may share with its credit: the id, or the address and the amount without its sign. */
const keysOf = (entry: Entry) => [entry.id, contentOf({ ...entry, amount: entry.amount?.replace("-", "") ?? "" })]

/** The problems of the negative rows that differ, or that reverse a row which differs. */
const reversalsIn = ({ entries }: Snapshot, differing: ReadonlyArray<Entry>): ReadonlyArray<string> => {
  const keys = new Set(differing.flatMap(keysOf))
  return entries
    .filter((entry) => entry.amount?.startsWith("-") && keysOf(entry).some((key) => key !== null && keys.has(key)))
    .map(
      ({ amount, line }) =>
        `the amount "${oneLine(amount!, 80)}" is negative, as that of a reversal; leave reversals out of the export, along with the credits that they undo (line ${line})`,
    )
}

/** The problems of a row that would be `wrong` for a cell which is no address, such as psql's sign for null. */
function* nonAddressesIn({ payment, entry, verdict }: Judged): Generator<string> {
  const transfer = (payment ?? entry?.facts)?.transfer
  if (verdict.kind !== "wrong" || entry === undefined || !transfer) return
  const wrong = wrongColumns(entry, transfer, payment?.matches)
  const paysAddress = transfer.asset === null || isAddress(transfer.asset)
  const place = `and use \`psql -X\`, because a .psqlrc can change how null is written (line ${entry.line})`
  if (wrong.includes("asset") && entry.asset && !isAddress(entry.asset) && paysAddress)
    yield `the asset "${oneLine(entry.asset, 80)}" is no address; export the token's address, or nothing for the native token, ${place}`
  if (wrong.includes("address") && /\W/.test(entry.address!) && !/\W/.test(transfer.address))
    yield `the address "${oneLine(entry.address!, 80)}" is no address; export the receiver's, ${place}`
}

export const refuseMisreadRows = ({ rows: path }: Setting, rows: Snapshot | null, judged: ReadonlyArray<Judged>) => {
  if (path === null || rows === null) return Effect.void
  const differing = judged.filter(differs).flatMap(({ entry }) => entry ?? [])
  const problems = [...reversalsIn(rows, differing), ...judged.flatMap((one) => [...nonAddressesIn(one)])]
  return problems.length === 0 ? Effect.void : Effect.fail(refusalOf(path, problems))
}
