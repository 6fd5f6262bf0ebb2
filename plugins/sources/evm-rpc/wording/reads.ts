/*
 * Puts values that were read from contracts into words, so that an alert says what happened instead of listing raw
 * integers.
 *
 * `wordSample` words a sample, which is what a monitor has read at one block. If the sample has a window of earlier
 * values, the sentence tells its largest change. Otherwise it lists the readings, the changed ones first. Further steps
 * add what is known: the transaction that caused the change, what came back or was passed on, and a larger fall over a
 * longer time.
 *
 * For example, a window gives "balance of Treasury fell 93 % in 4 min, from 100 ETH to 7 ETH". If the transfer that was
 * found explains only 50 ETH, which is less than 90 % of the fall, the message names its receiver and sender, and ends
 * with "check the other transfers too".
 */
import { Record } from "effect"
import {
  formatAmount,
  formatDuration,
  harmless,
  type JsonObject,
  type WordedEvent,
} from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { moveText } from "../../../shared/extremes.ts"
import {
  addressValue,
  changedFirst,
  readingsOf,
  sampleText,
  type Value,
  valuesOf,
} from "../../../shared/worded-values.ts"
import type { Read } from "../selectors/reads/read.ts"
import { ACCOUNT_KINDS, isOwn } from "../selectors/reads/request.ts"
import { amountValue, coinAmount, coinValue, type Context, contextOfUnknownChain, onlyAddress } from "./context.ts"
import type { Sample } from "./event.ts"
import { withRoleName } from "./roles.ts"
import { returnedTexts } from "./returned.ts"
import { listReading, worthTelling } from "./unannounced.ts"
import { type Change, largestChange, longerFall } from "./window.ts"

/**
 * The context in which to word a read. This network's names, explorer and coin do not apply to a read of another one.
 */
const contextFor = (read: Read | undefined, context: Context): Context =>
  read === undefined || isOwn(read) ? context : contextOfUnknownChain(context)

export const unitOf = (read: Read | undefined, context: Context): Pick<Read, "decimals" | "unit"> => {
  const coin = read?.kind === "balance" ? coinAmount("0", contextFor(read, context)) : undefined
  const unit = read?.unit ?? (read?.decimals === undefined ? coin?.unit : undefined)
  return { decimals: read?.decimals ?? coin?.decimals, unit }
}

const inUnitOf = (read: Read | undefined, value: bigint, context: Context): string => {
  const { decimals, unit } = unitOf(read, context)
  return [formatAmount(value, decimals), unit].filter(Boolean).join(" ")
}

const valuesOfRead = (name: string, json: JsonObject[string], own: Context): ReadonlyArray<Value> => {
  const read = own.selected.reads.get(name)
  const context = contextFor(read, own)
  if (read !== undefined && (read.decimals ?? read.unit) !== undefined) {
    return valuesOf(name, json, read.type, context).map((value) => {
      const text = value.quantity === undefined ? undefined : inUnitOf(read, value.quantity, context)
      return text === undefined ? value : { ...value, value: text, short: text }
    })
  }
  if (typeof json === "string" && /^\d+$/.test(json)) {
    if (read?.kind === "balance") return [coinValue(name, json, context)]
    if (read?.kind === "code")
      return [amountValue(name, { value: BigInt(json), decimals: 0, unit: json === "1" ? "byte" : "bytes" })]
  }
  return valuesOf(name, json, read?.type, context).map(withRoleName)
}

export const readValues = (reads: JsonObject, context: Context): ReadonlyArray<Value> =>
  Object.entries(reads).flatMap(([name, json]) => valuesOfRead(name, json, context))

/** The address that a read asks, unless it comes from a column of `each`. */
const placeOf = (read: Read | undefined, key: string | undefined, context: Context): Value | undefined => {
  const address = onlyAddress(read?.address === "$key" ? key : read?.address)
  const name = ACCOUNT_KINDS.some((kind) => kind === read?.kind) ? "Account" : "Contract"
  if (read === undefined || address === undefined) return undefined
  const place = addressValue(name, evmAddress.format(address), contextFor(read, context))
  const where = isOwn(read) ? "" : ` (${read.network})`
  return { ...place, short: place.short + where, value: place.value + where }
}

const at = (place: Value | undefined) =>
  place === undefined ? "" : ` ${place.name === "Account" ? "at" : "on"} ${place.short}`

const memberOf = (key: string, context: Context): Value =>
  onlyAddress(key) === undefined
    ? { name: "Key", value: key, short: harmless(key, 80), identifies: true }
    : addressValue("Key", key, context)

/** How much older `previous` is, if the selector has `ago`. */
const ageOf = ({ block, previous }: Sample, { selected }: Context): string | undefined => {
  const now = block?.timestamp
  const then = previous?.block?.timestamp
  return selected.hasAgo === true && now != null && then != null ? formatDuration((now - then) * 1000, 2) : undefined
}

const wordReadings = (sample: Sample, context: Context): WordedEvent => {
  const { previous } = sample
  const key = sample.key === undefined ? undefined : String(sample.key)
  const readings = changedFirst(
    worthTelling(sample).flatMap(([name, json]) => {
      const before = previous?.reads[name] ?? null
      const place = placeOf(context.selected.reads.get(name), key, context)
      if (sample.announced && Array.isArray(json) && Array.isArray(before))
        return [{ ...listReading(name, json, before, context), place }]
      return readingsOf(
        valuesOfRead(name, json, context),
        before === null ? [] : valuesOfRead(name, before, context),
      ).map((reading) => ({ ...reading, place }))
    }),
  )
  const places = new Map(readings.flatMap(({ place }) => (place === undefined ? [] : [[place.value, place] as const])))
  const member = key === undefined ? undefined : memberOf(key, context)
  const isOnePlace = new Set(readings.map(({ place }) => place?.value)).size === 1
  const values = isOnePlace
    ? sampleText(readings.map((reading) => reading.text)) + at(readings[0]!.place)
    : sampleText(readings.map((reading) => reading.text + at(reading.place)))
  const age = readings.some(({ isChanged }) => isChanged) ? ageOf(sample, context) : undefined
  const text = age === undefined ? values : `${values}, compared with ${age} earlier`
  // Any other key, such as 1, may be in the text by chance.
  const isNamed = member === undefined || (onlyAddress(key) !== undefined && text.includes(` ${member.short}`))
  return {
    text: isNamed ? text : `For ${member.short}, ${text}`,
    fields: [
      ...(member === undefined || places.has(member.value) ? [] : [member]),
      ...places.values(),
      ...readings.flatMap(({ fields }) => fields),
    ],
  }
}

const UNCHECKED = " (its transfers could not be read, so they may have gone to trusted receivers)"

/** Words a change, as in `balance of Treasury fell 93 % in 4 min, from 100 ETH to 7 ETH`. */
const wordChange = (change: Change, sample: Sample, context: Context): WordedEvent => {
  const { path, move, isUnchecked } = change
  const key = sample.key === undefined ? undefined : String(sample.key)
  const read = context.selected.reads.get(path[0]!)
  const show = (value: bigint) => inUnitOf(read, value, context) + (read === undefined ? " raw units" : "")
  const place = placeOf(read, key, context)
  const isToken = read !== undefined && read.holder !== null && read.kind !== "balance"
  const holder = isToken ? placeOf({ ...read, kind: "balance", address: read.holder! }, key, context) : undefined
  const member = key === undefined ? undefined : memberOf(key, context)
  const subject = holder ?? place ?? member
  const token = holder && place && { ...place, name: "Token" }
  const isOtherMember = member !== undefined && [subject, token].every((one) => one?.value !== member.value)
  const { decimals = 0, unit = decimals === 0 ? "base units" : "tokens" } = unitOf(read, context)
  const isLoss = read !== undefined && read.holder !== null && move.to < move.from
  const address = isToken ? onlyAddress(read.address === "$key" ? key : read.address) : undefined
  return {
    amount: isLoss
      ? { value: change.size, decimals, unit, token: address && evmAddress.format(address), overlaps: true }
      : undefined,
    text: [
      isOtherMember && `For ${member.short}, `,
      path.join(" "),
      subject && ` of ${subject.short}`,
      move.from === move.to ? ` is ${show(move.to)}` : ` ${moveText(move, show)}`,
      token && token.short !== read?.unit && ` (token ${token.short})`,
      isUnchecked && UNCHECKED,
    ]
      .filter(Boolean)
      .join(""),
    fields: [
      ...[subject, token, isOtherMember ? member : undefined].filter((one) => one !== undefined),
      ...readValues(sample.reads ?? {}, context),
    ],
  }
}

/** Adds to a sample's message what the included transaction did, and who sent it. */
const withCause = (worded: WordedEvent, sample: Sample, change: Change | undefined, context: Context): WordedEvent => {
  const { transaction, outflow } = sample
  if (!transaction?.from) return worded
  const sender = addressValue(transaction.certain ? "Sent by" : "Probably sent by", transaction.from, context)
  const by = `${transaction.certain ? "" : "probably "}in a transaction by ${sender.short}`
  const fields = [...(worded.fields ?? []), sender]
  const share = outflow ? BigInt(outflow.value) : (change?.lastStep ?? 0n)
  const isPart = change !== undefined && share * 10n < change.size * 9n
  if (!outflow) return { ...worded, text: `${worded.text}${isPart ? "; its last change was" : ","} ${by}`, fields }
  // As with a flash loan.
  const isOffset = change !== undefined && share > change.size + change.move.trusted
  const rest =
    (isOffset && " (other transfers offset a part of that)") || (isPart && "; check the other transfers too") || ""
  const receiver = addressValue("Receiver", outflow.to, context)
  const amount = inUnitOf(context.selected.reads.get(outflow.read), share, context)
  return {
    ...worded,
    text: `${worded.text}; ${isPart ? "of that, " : ""}${amount} went to ${receiver.short} ${by}${rest}`,
    fields: [...fields, receiver],
  }
}

/** Adds to a sample's message what came back for a fall, and what a wallet of the same watch has not kept. */
const withSequel = (worded: WordedEvent, sample: Sample, change: Change | undefined, context: Context): WordedEvent => {
  const { forwarded } = sample
  const sentences = [worded.text, ...returnedTexts(sample, context)]
  // Not for the fees that such a wallet pays.
  if (forwarded && change !== undefined && change.size > 0n && BigInt(forwarded.value) * 10n >= change.size) {
    const amount = inUnitOf(context.selected.reads.get(change.path[0]!), BigInt(forwarded.value), context)
    const { short } = addressValue("", forwarded.to, context)
    sentences.push(`${amount} that went to ${short} is no longer known to be in a watched wallet`)
  }
  return { ...worded, text: sentences.join(". ") }
}

/** Adds to a sample's message how much of a rise in supply the token did not log as transfers. */
const withUnlogged = (worded: WordedEvent, { minted, reads = {}, previous }: Sample, context: Context): WordedEvent => {
  const [name = ""] = Object.keys(reads)
  const now = reads[name]
  const before = previous?.reads[name]
  if (!minted || typeof now !== "string" || typeof before !== "string") return worded
  const rest = BigInt(now) - BigInt(before) - BigInt(minted.transfers) + BigInt(minted.burns ?? 0)
  const amount = inUnitOf(context.selected.reads.get(name), rest, context)
  return rest > 0n ? { ...worded, text: `${worded.text}: ${amount} were minted without a Transfer event` } : worded
}

/**
 * Adds to a sample's message what the window does not show of a slow drain, and the optional reads that have a unit.
 */
const withBackground = (
  worded: WordedEvent,
  whole: Sample,
  change: Change | undefined,
  context: Context,
): WordedEvent => {
  const { reads } = context.selected
  const shown = Record.filter(
    whole.reads ?? {},
    (_, name) => reads.get(name)?.isOptional === true && reads.get(name)!.unit !== undefined,
  )
  const fall = change && longerFall(whole, change)
  const show = (value: bigint) => inUnitOf(reads.get(change!.path[0]!), value, context)
  return {
    ...worded,
    text: fall ? `${worded.text}. In all, it ${moveText(fall, show)}` : worded.text,
    fields: [...(worded.fields ?? []), ...readValues(shown, context)],
  }
}

export const wordSample = (whole: Sample, context: Context): WordedEvent => {
  const reads = Record.filter(whole.reads ?? {}, (_, name) => context.selected.reads.get(name)?.isOptional !== true)
  const sample = { ...whole, reads }
  const change = largestChange(sample, (name) => {
    const read = context.selected.reads.get(name)
    return read !== undefined && (read.unit ?? read.decimals ?? read.holder) !== null
  })
  const worded =
    change === undefined
      ? withUnlogged(wordReadings(sample, context), sample, context)
      : wordChange(change, sample, context)
  const lapsesAfterMs = change?.isReversal === true ? (context.selected.windowMs ?? 0) : 0
  const told = withBackground(
    withSequel(withCause(worded, sample, change, context), sample, change, context),
    whole,
    change,
    context,
  )
  return { ...told, ...(sample.highest && { lapsesAfterMs }) }
}
