/*
 * Says what the calls of a Safe, timelock or governor do. A batch may hold hundreds of calls, and an attacker can pad
 * it to push the harmful one out of the message, so this file also chooses which calls are shown.
 *
 * Each call becomes a deed: a text such as "pays 7 ETH to Bob", and a kind that ranks its danger. Equal deeds are
 * merged. Then up to 8 are chosen that fit into 600 characters. The kinds take turns, the most dangerous first, and so
 * do the contracts within a kind. The other calls are only counted.
 *
 * For example, a batch pays 20 different receivers, and then upgrades a proxy. The message names the upgrade first,
 * then the 7 largest payments, and ends with a count of the other 13 and their total.
 */
import { counted, formatAmount, formatCount, formatDuration, shortHex } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { addressValue, type Value } from "../../../shared/worded-values.ts"
import { effectOf, tokenOfCall } from "../standards/effects.ts"
import type { ContractCall } from "../wire/calls/announced.ts"
import { type Arguments, readArguments } from "../wire/calls/arguments.ts"
import { forwarderOf, partsOf } from "../wire/calls/batches.ts"
import { coinValue, type Context } from "./context.ts"
import type { MadeCall } from "./event.ts"
import { markUnverified, tokenAmountText, tokenNote } from "./tokens.ts"
import { declaredCall, roleNamer } from "./vocabulary.ts"

/** The kinds of calls, the most dangerous first, with what one and several are called. */
const KINDS = {
  delegate: ["delegate call", "delegate calls"],
  upgrade: ["upgrade", "upgrades"],
  control: ["change of control", "changes of control"],
  hidden: ["call that could not be unpacked", "calls that could not be unpacked"],
  approval: ["approval", "approvals"],
  mint: ["mint", "mints"],
  payment: ["payment", "payments"],
  transfer: ["transfer", "transfers"],
  other: ["other call", "other calls"],
} as const
type Kind = keyof typeof KINDS

/**
 * The most calls that a message words. With the count of the rest and the words around them, they fit into a sentence.
 */
const MAX_SHOWN = 8
const MAX_LENGTH = 600

interface Deed {
  readonly kind: Kind
  readonly text: string
  /** For a function of the contract's ABI: the text with the arguments, which is shown if there is room. */
  readonly detailed?: string
  readonly call: MadeCall
  /** In whole coins or tokens, to compare deeds of a kind. */
  readonly size: number
  readonly addresses: ReadonlyArray<Value>
}

const functionOf = (input: string): string =>
  (effectOf(input) ?? forwarderOf(input))?.[0].split("(")[0] ?? `function ${input.slice(0, 10)}`

export const secondsText = (seconds: bigint): string =>
  seconds > 1e12 ? `${formatAmount(seconds)} s` : formatDuration(Number(seconds) * 1000)

const deedOf = (call: MadeCall, next: MadeCall | undefined, context: Context): Deed => {
  const { via, to, value, input, through, token } = call
  const addresses: Array<Value> = []
  const name = (role: string, address: string) => {
    addresses.push(addressValue(role, evmAddress.format(address.toLowerCase()), context))
    return addresses.at(-1)!.short
  }
  let size = 0
  const deed = (kind: Kind, what: string): Deed => {
    const text = through === null ? what : `asks ${name("Through", through)} for a call that ${what}`
    return { kind, text, call, addresses, size: kind === "payment" ? Number(value) / 1e18 : size }
  }
  const target = name(input === "0x" && via !== "delegatecall" ? "Receiver" : "Target", to)
  // Its input says nothing about what the code does.
  if (via === "delegatecall") return deed("delegate", `makes a delegate call to ${target}, whose code can do anything`)
  const coin = coinValue("", value, context).short
  if (input === "0x")
    return value === "0"
      ? deed("other", `makes an empty call to ${target}`)
      : deed("payment", `pays ${coin} to ${target}`)

  const declared = declaredCall(to, input, context)
  if (declared !== undefined) {
    addresses.push(...declared.values.filter(({ identifies }) => identifies))
    const calling = (what: string) =>
      value === "0"
        ? deed("other", `calls ${what} on ${target}`)
        : deed("payment", `calls ${what} on ${target}, and pays it ${coin}`)
    return { ...calling(declared.brief), detailed: calling(declared.text).text }
  }

  const effect = effectOf(input)?.[1]
  const nameRole = roleNamer(to, context)
  const argument = (args: Arguments, i: number, form: string | undefined): string => {
    switch (form) {
      case "amount":
        size = token.decimals === null ? 0 : Number(`${args.integer(i)}e-${token.decimals}`)
        return tokenAmountText(
          args.integer(i),
          markUnverified(token, tokenOfCall(call), context),
          effect?.kind === "approval",
        )
      case "role":
        return nameRole({ name: form, value: args.word(i), short: shortHex(args.word(i)), isOpaque: true }).short
      case "hash":
        return shortHex(args.word(i))
      case "number":
        return formatAmount(args.integer(i))
      case "id":
        return `${args.integer(i)}`
      case "seconds":
        return secondsText(args.integer(i))
      case "lets":
        size = args.integer(i) === 0n ? 0 : Number.MAX_VALUE
        return size === 0 ? "no longer lets" : "lets"
      case "call":
        return args.bytes(i) === "0x" ? "" : ` and calls ${functionOf(args.bytes(i))}`
      default:
        return name("Address", args.address(i))
    }
  }
  const said = readArguments(input.slice(10), (args) =>
    effect?.text.replaceAll(/\{(to|\d)(?::(\w+))?\}/g, (_, i: string, form?: string) =>
      i === "to" ? target : argument(args, Number(i), form),
    ),
  )
  const contract = said === undefined ? null : tokenOfCall(call)
  if (contract !== null) name("Token", contract)
  const note = contract === null ? "" : tokenNote(evmAddress.format(contract.toLowerCase()), token, context)
  const text = `${said ?? `calls ${functionOf(input)} on ${target}`} ${note}`.trimEnd()
  const kind = effect?.kind ?? (forwarderOf(input) !== undefined && next?.through !== to ? "hidden" : "other")
  return value === "0"
    ? deed(kind, text)
    : deed(rankOf(kind) < rankOf("payment") ? kind : "payment", `${text}, and pays it ${coin}`)
}

const rankOf = (kind: Kind): number => Object.keys(KINDS).indexOf(kind)

/**
 * Ranks a call for its place in a message. A phone shows only the start, so what can take over the contract comes
 * before the order of execution.
 */
const urgency = ({ kind }: Deed) => Math.min(rankOf(kind), rankOf("hidden"))

/** The first of each group, then the second of each, and so on. */
const roundRobin = <A>(items: ReadonlyArray<A>, groupOf: (item: A) => unknown): ReadonlyArray<A> =>
  [...Map.groupBy(items, groupOf).values()]
    .flatMap((group) => group.map((item, round) => ({ item, round })))
    .toSorted((a, b) => a.round - b.round)
    .map(({ item }) => item)

/**
 * Orders calls by which should be shown first. So that padding hides nothing, the kinds take turns, and so do the
 * contracts within a kind, and their functions. Contracts that the operator knows come first, and then large amounts.
 */
const byImportance = <D extends Deed>(deeds: ReadonlyArray<D>, caller: string, { nameOf }: Context) => {
  const isKnown = ({ kind, call: { to } }: D) =>
    Number(kind !== "payment" && kind !== "delegate" && (to === caller || nameOf(to) !== undefined))
  const sorted = deeds.toSorted((a, b) => rankOf(a.kind) - rankOf(b.kind) || isKnown(b) - isKnown(a) || b.size - a.size)
  const byFunction = roundRobin(sorted, ({ kind, call }) => kind + call.to + call.input.slice(0, 10))
  return roundRobin(
    roundRobin(byFunction, ({ kind, call }) => kind + call.to),
    ({ kind }) => kind,
  )
}

const restText = (rest: ReadonlyArray<Deed>, context: Context): string => {
  const sorted = rest.toSorted((a, b) => rankOf(a.kind) - rankOf(b.kind))
  const counts = Array.from(
    Map.groupBy(sorted, ({ kind }) => kind),
    ([kind, { length }]) => counted(length, KINDS[kind][0], KINDS[kind][1]),
  )
  const wei = rest.reduce((sum, { kind, call }) => sum + (kind === "delegate" ? 0n : BigInt(call.value)), 0n)
  const paying = wei === 0n ? "" : `, with ${coinValue("", `${wei}`, context).short} in all`
  return `and ${formatCount(rest.length)} more (${counts.join(", ")}${paying})`
}

/** Words calls as in `pays 7 ETH to Bob; pauses Vault`, and returns the whole addresses in that text. */
export const wordCalls = (
  calls: ReadonlyArray<MadeCall>,
  caller: string,
  context: Context,
): { readonly text: string; readonly addresses: ReadonlyArray<Value> } => {
  const deeds = calls.map((call, i) => deedOf(call, calls[i + 1], context))
  // Different addresses can have the same short form.
  const alike = Map.groupBy(
    deeds,
    ({ text, detailed, call, addresses }) =>
      text + addresses.map(({ value }) => value).join() + (detailed ? call.input : ""),
  )
  const distinct = Array.from(alike.values(), (all) => {
    const { text, detailed = text, size } = all[0]!
    const times = all.length > 1 ? `, ${formatCount(all.length)} times` : ""
    return { ...all[0]!, text: text + times, detailed: detailed + times, size: size * all.length, all }
  })
  let length = 0
  const chosen = new Set(
    byImportance(distinct, caller, context)
      .slice(0, MAX_SHOWN)
      .filter(({ text }, i) => (length += text.length + 2) <= MAX_LENGTH || i === 0),
  )
  const rest = distinct.flatMap((deed) => (chosen.has(deed) ? [] : deed.all))
  const shown = rest.length > 0 ? [...chosen] : distinct.toSorted((a, b) => urgency(a) - urgency(b))
  // Arguments get only the room that is left, so that long ones push no other call out of the message.
  let room = MAX_LENGTH - shown.reduce((sum, { text }) => sum + text.length + 2, 0)
  const texts = shown.map(({ text, detailed }) => {
    if (detailed.length - text.length > room) return text
    room -= detailed.length - text.length
    return detailed
  })
  const parts = [...texts, ...(rest.length === 0 ? [] : [restText(rest, context)])]
  return { text: parts.join("; ") || "makes no call", addresses: shown.flatMap(({ addresses }) => addresses) }
}

/** Words the calls that a Safe's owners have signed. Safe{Wallet} rejects a proposal by an empty call to the Safe itself. */
export const wordSafeTransaction: typeof wordCalls = (calls, safe, context) => {
  const [call, ...others] = calls
  const isEmpty = others.length === 0 && call?.via === "call" && call.input === "0x" && call.value === "0"
  return isEmpty && call.to.toLowerCase() === safe.toLowerCase()
    ? { text: "rejects the other proposals with its nonce, and does nothing else", addresses: [] }
    : wordCalls(calls, safe, context)
}

const keyOf = ({ via, to, value, input, through }: MadeCall | ContractCall): string =>
  [via, to, value, input, through].join().toLowerCase()

/** Leaves out each call that only wraps others of the list, as `scheduleBatch` does. Their words name its contract. */
export const withoutWrappers = (calls: ReadonlyArray<MadeCall>): ReadonlyArray<MadeCall> => {
  const listed = new Set(calls.map(keyOf))
  return calls.filter((call) => {
    const parts = call.via === "call" && call.value === "0" ? partsOf({ ...call, value: 0n }, call.to) : []
    return parts.length === 0 || parts.some((part) => !listed.has(keyOf({ ...part, through: call.to })))
  })
}
