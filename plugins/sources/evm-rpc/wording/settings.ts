/* Words all the settings that one transaction has changed on a contract. */
import { Predicate, Record } from "effect"
import { firstFew, formatCount, type Json, type JsonObject, type WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue, summaryOf } from "../../../shared/worded-values.ts"
import type { Context } from "./context.ts"
import { argumentsOf, wordLog } from "./decoded.ts"
import type { Decoded, Log } from "./event.ts"
import { quotable } from "./vocabulary.ts"

/** The name of the list in a selector's `logs` that holds the other changes of the transaction. */
export const OTHER_SETTINGS = "_settings"

/** The characters of a sentence that the changes may take with their values. The rest are only named. */
const DETAILS_LENGTH = 600
const MAX_NAMED = 6
const MAX_FIELDS = 10

export const isSetting = ({ logs }: Log): boolean => logs !== undefined && OTHER_SETTINGS in logs

const quotableJson = (json: Json): Json => {
  if (Array.isArray(json)) return json.map(quotableJson)
  if (Predicate.isString(json)) return quotable(json)
  return Predicate.isObject(json) ? Record.map(json as JsonObject, quotableJson) : json
}

/** Makes the texts among a log's arguments `quotable`, because a stranger may have chosen them to name another sender. */
const withQuotableArgs = <A extends Decoded>(log: A): A => ({ ...log, args: Record.map(log.args, quotableJson) })

/** Puts the first log of each event before all repeats, so that many logs of one event cannot push out another. */
const firstsBeforeRepeats = (own: Decoded, others: ReadonlyArray<Decoded>): ReadonlyArray<Decoded> => {
  const firsts = new Set(Array.from(Map.groupBy([own, ...others], ({ name }) => name).values(), ([first]) => first!))
  return [...others.filter((log) => firsts.has(log)), ...others.filter((log) => !firsts.has(log))]
}

/** Words the changes of settings, as in `FeeSet on Vault: fee 30; CapSet: cap 1,000, in a transaction by Keeper`. */
export const wordSettings = (log: Log, context: Context): WordedEvent => {
  const own = wordLog(withQuotableArgs(log), context)
  const listed = log.logs![OTHER_SETTINGS]
  const others = firstsBeforeRepeats(log, listed ?? [])
  const details = others
    .slice(0, MAX_FIELDS)
    .map((other) => ({ name: other.name, args: argumentsOf(withQuotableArgs(other), log.address, context) }))
  const parts = [own.text]
  for (const { name, args } of details) {
    const part = args.length === 0 ? name : `${name}: ${summaryOf(args)}`
    if ([...parts, part].join("; ").length > DETAILS_LENGTH) break
    parts.push(part)
  }
  const rest = Array.from(
    Map.groupBy(others.slice(parts.length - 1), ({ name }) => name),
    ([name, { length }]) => (length === 1 ? name : `${name} ${formatCount(length)} times`),
  )
  if (rest.length > 0) parts.push(`also ${firstFew(rest, MAX_NAMED)}`)
  if (listed == null) parts.push("further changes could not be listed")
  const from = log.transaction?.from
  return {
    text: parts.join("; ") + (from ? `, in a transaction by ${addressValue("", from, context).short}` : ""),
    fields: [
      ...(own.fields ?? []),
      ...details.map(({ name, args }) => ({
        name: `Also ${name}`,
        value: args.map((one) => `${one.name} ${one.value}`).join(", ") || "no arguments",
      })),
    ],
  }
}
