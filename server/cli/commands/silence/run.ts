import { randomBytes } from "node:crypto"
import { Clock, Effect, Option, Record } from "effect"
import {
  formatTime,
  isLink,
  pastedId,
  readExplorerLink,
  readPrefixed,
  unwrapped,
} from "../../../../core/base/for-server.ts"
import { normaliseTime, parseTime, periodMs } from "../../../../core/model/for-server.ts"
import { chainIdOf } from "../../../../plugins/sources/evm-rpc/chains/names.ts"
import { failed } from "../../client/command-failed.ts"
import { each, print, send } from "../../client/command.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { oneLine, table } from "../../terminal/table.ts"
import { selectedBy } from "./scope.ts"

type Wanted = Readonly<
  Record<"ids" | "monitors" | "networks" | "watches" | "addresses" | "keys" | "sinks", ReadonlyArray<string>> &
    Record<"from" | "duration" | "until" | "comment", Option.Option<string>> & { all: boolean }
>

interface Options extends Wanted {
  readonly list: boolean
  readonly end: ReadonlyArray<string>
  readonly url: Option.Option<string>
  readonly json: boolean
}

const FIELDS =
  "id from until comment warning match { monitors networks watches addresses severity labels keys } sinks { id }"
const LIST = operation(`{ silences { ${FIELDS} } }`)
const PUT = operation(`mutation ($input: SilenceInput!) { putSilence(input: $input) { ${FIELDS} } }`)
const END = operation(`mutation ($id: ID!) { deleteSilence(id: $id) }`)

type Silence = ResultOf<typeof LIST>["silences"][number]

const scopeOf = ({ match, sinks }: Silence): string =>
  selectedBy(match) + (sinks === null ? "" : ` at ${sinks.map(({ id }) => id).join(", ")}`)

const endText = ({ until }: Silence): string => formatTime(Date.parse(until))

const startText = ({ from }: Silence): string => (from === null ? "" : ` from ${formatTime(Date.parse(from))}`)

const A_TIME = "a time with its zone, such as 2030-01-31T18:00Z"

const timeIn = (text: string): Date | null => parseTime(normaliseTime(text))

/** The time that is a written duration, such as `2h`, after `start`. Null unless the text is a duration. */
const after = (start: Date, text: string): Date | null => {
  const end = new Date(start.getTime() + periodMs(text))
  return periodMs(text) > 0 && end.getUTCFullYear() <= 9999 ? end : null
}

/** The next midnight in this machine's zone, in which a day may not have 24 hours. */
const nextMidnight = (time: Date): Date => new Date(time.getFullYear(), time.getMonth(), time.getDate() + 1)

const isTomorrow = (text: string): boolean => text.trim().toLowerCase() === "tomorrow"

const readStart = Effect.fnUntraced(function* (text: string, now: Date) {
  const start = isTomorrow(text) ? nextMidnight(now) : (timeIn(text) ?? after(now, text))
  return (
    start ?? (yield* failed(`--from is ${JSON.stringify(text)}; expected tomorrow, a delay such as 2h, or ${A_TIME}`))
  )
})

const readEnd = Effect.fnUntraced(function* ({ from, duration, until }: Wanted, start: Date) {
  if (Option.isSome(until)) {
    if (Option.isSome(duration)) return yield* failed("give either --for or --until")
    return timeIn(until.value) ?? (yield* failed(`--until is ${JSON.stringify(until.value)}; expected ${A_TIME}`))
  }
  if (Option.isNone(duration) && Option.exists(from, isTomorrow)) return nextMidnight(start)
  const text = Option.getOrElse(duration, () => "1h")
  const end = after(start, text)
  return end ?? (yield* failed(`--for is ${JSON.stringify(text)}; expected a duration such as 30m, 2h or 1w`))
})

/**
 * The alert key that the user means. A link or an address with a chain's prefix gives the address, but a key of the
 * user's own that only looks so, such as `pool:0x…`, stays.
 */
const keyOf = (written: string): string => {
  const isAddress = isLink(unwrapped(written)) || chainIdOf(readPrefixed(written)?.prefix ?? "") !== undefined
  return (isAddress && readExplorerLink(written)?.id) || written
}

const inputOf = Effect.fnUntraced(function* (wanted: Wanted) {
  const { networks, watches, sinks, all } = wanted
  const monitors = [...new Set([...wanted.ids, ...wanted.monitors])]
  const addresses = wanted.addresses.map(pastedId)
  const [subject] = [...monitors, ...addresses.map((address) => address.slice(0, 10)), ...watches, ...networks]
  if (all === (subject !== undefined))
    return yield* failed("give monitors, --address, --watch or --network, or else --all; --list shows the silences")
  const keys = wanted.keys.map(keyOf)
  const now = new Date(yield* Clock.currentTimeMillis)
  const start = Option.isSome(wanted.from) ? yield* readStart(wanted.from.value, now) : null
  return {
    id: `${/[a-z\d][\w.-]{0,99}/i.exec(subject ?? "")?.[0] ?? "silence"}-${randomBytes(3).toString("hex")}`,
    match: Record.filter({ monitors, networks, watches, addresses, keys }, ({ length }) => length > 0),
    from: start?.toISOString() ?? null,
    until: (yield* readEnd(wanted, start ?? now)).toISOString(),
    comment: Option.getOrNull(wanted.comment),
    sinks: sinks.length === 0 ? null : sinks,
    ifRevision: "",
  }
})

const isGiven = (value: Wanted[keyof Wanted]): boolean => {
  if (typeof value === "boolean") return value
  return "length" in value ? value.length > 0 : Option.isSome(value)
}

export const runSilence = Effect.fnUntraced(function* ({ url, json, list, end, ...wanted }: Options) {
  if ([list, end.length > 0, Object.values(wanted).some(isGiven)].filter(Boolean).length > 1)
    return yield* failed("give either --list, or --end, or what to silence")
  if (end.length > 0) {
    return yield* each(json, "silences", end, (id) =>
      Effect.as(send(url, END, { id: Option.some(id) }), { done: true, said: "ended" }),
    )
  }
  if (list) {
    const { silences } = yield* send(url, LIST, {})
    const rows = silences.map((one) => [one.id, scopeOf(one) + startText(one), endText(one), one.comment ?? ""])
    const text = rows.length === 0 ? "There is no silence." : table(["SILENCE", "SELECTS", "UNTIL", "COMMENT"], rows)
    return yield* print(json, silences, text)
  }
  const input = yield* inputOf(wanted)
  // A silence of a mistyped monitor would be stored, and the pager would go on.
  const { warning } = (yield* send(url, PUT, { input: Option.some({ ...input, validateOnly: true }) })).putSilence
  if (warning !== null) {
    const advice =
      wanted.addresses.length > 0
        ? "For a monitor of one holder's tokens, give the holder's address"
        : "Give an address with --address. To list or end silences, give --list or --end"
    return yield* failed(`nothing was silenced: ${oneLine(warning)}. See \`${PROGRAM} monitors\`. ${advice}`)
  }
  const { putSilence: made } = yield* send(url, PUT, { input: Option.some(input) })
  const said = oneLine(`Silenced ${scopeOf(made)}${startText(made)} until ${endText(made)}.`)
  yield* print(json, made, `${said}\nTo end it sooner: ${PROGRAM} silence --end ${made.id}`)
})
