import { Effect, Option } from "effect"
import { firstFew, oneLine, pastedId, shortHex } from "../../../../core/base/for-server.ts"
import { DEPOSITS, MAX_WATCHED_ADDRESSES, type WatchedAddress } from "../../../../core/model/for-server.ts"
import type { Existing } from "../../../../core/alarms/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import type { Networks } from "./networks.ts"
import { firstLines } from "./report.ts"
import { readRowsFile, type Row } from "./rows.ts"

const rowsOfFiles = (existing: Existing): ReadonlyArray<Row> =>
  [...existing.values()].flatMap(({ origin, definition }) =>
    origin === undefined || origin.isEdited || origin.preset === DEPOSITS
      ? []
      : [{ written: origin.address, chain: String(definition["network"]) }],
  )

const strayText = (chain: string, rows: ReadonlyArray<Row>): string => {
  const labels = rows.map(
    ({ name, written, line }) => (name || shortHex(pastedId(written))) + (line ? ` (line ${line})` : ""),
  )
  return `no network reads the chain ${oneLine(chain, 40)}, so these are not watched: ${firstFew(labels, 10)}`
}

/** The distinct addresses to watch, and a refusal that names those whose chain has no network. */
export const wantedAddresses = Effect.fnUntraced(function* (
  { addresses, from }: { readonly addresses: ReadonlyArray<string>; readonly from: Option.Option<string> },
  networks: Networks,
  existing: Existing,
) {
  const given = [
    ...addresses
      .flatMap((text) => text.split(/[\s,;]+/))
      .filter(Boolean)
      .map((written) => ({ written })),
    ...(Option.isSome(from) ? yield* readRowsFile(from.value, networks.isKnown) : []),
  ]
  const rows: ReadonlyArray<Row> = addresses.length > 0 || Option.isSome(from) ? given : rowsOfFiles(existing)
  if (rows.length === 0) return yield* failed("give the addresses to watch, or a table of them with --from")
  if (rows.length > MAX_WATCHED_ADDRESSES)
    return yield* failed(`these are ${rows.length} addresses; a watch takes at most ${MAX_WATCHED_ADDRESSES}`)
  const entries = new Map<string, WatchedAddress>()
  const problems = new Array<string>()
  const strays = new Map<string, Array<Row>>()
  for (const row of rows) {
    const placed = networks.place(row)
    if ("problem" in placed) problems.push(placed.problem)
    else if ("chain" in placed) (strays.get(placed.chain) ?? strays.set(placed.chain, []).get(placed.chain)!).push(row)
    else entries.set(networks.keyOf(placed.entry), { ...placed.entry, ...entries.get(networks.keyOf(placed.entry)) })
  }
  if (problems.length > 0) return yield* failed(["nothing was written:", ...firstLines(problems)].join("\n  "))
  const advice = `Add a network with npx blockwatcher init --for alerts --rpc-url URL, and run this again. If one of ${networks.ids.join(", ")} reads that chain, write its id in the chain's place.`
  const lines = Array.from(strays, ([chain, own]) => strayText(chain, own))
  const stray = lines.length === 0 ? null : failed([...firstLines(lines), advice].join("\n  "))
  if (entries.size === 0) return yield* stray!
  return { entries: [...entries.values()], stray }
})
