/* Declares the deposits of a list at once. The functions of programs and the preset `deposits` both build on this. */
import { Result, Schema } from "effect"
import type { AddressFormat, JsonObject, MonitorTyping, Problem, TypedMonitor } from "../../core/plugin/index.ts"
import { decodeConfig, ListReference, oneLine, predicateSyntaxProblem, typedMonitor } from "../../core/plugin/index.ts"
import type { Payment } from "./payment.ts"

export interface DepositOptions<Include extends ReadonlyArray<string> = ReadonlyArray<string>> {
  /** The id of the network. */
  readonly network: string
  /** The id of the list of deposit addresses. The program's `resources` or seeds must hold it. */
  readonly list: string
  /**
   * A further condition that each deposit must meet, such as `payment.amount >= 1000`. The monitors of the coin and of
   * tokens both get it, so it may use only the fields that they share.
   */
  readonly predicate?: string
  /** What the monitors include besides `payment`, such as the fields that `predicate` needs. */
  readonly include?: Include
}

/** The options of a chain that has tokens, and whose payments name their senders. */
export interface AccountDepositOptions<
  Include extends ReadonlyArray<string> = ReadonlyArray<string>,
> extends DepositOptions<Include> {
  /**
   * The addresses of the tokens to credit. By default there are none, because anyone can make a token.
   *
   * A new token counts from the next block that the network reads. To credit its earlier deposits, run a backfill.
   */
  readonly tokens?: ReadonlyArray<string>
  /**
   * The ids of the lists of your other wallets, such as the one that sends gas. What they pay is no deposit. Nor is what
   * one deposit address pays to another. A list that you add here counts from the next block that the network reads.
   *
   * It is required unless `coin` is false, or the gas for each sweep would be credited. It may be empty.
   */
  readonly own?: ReadonlyArray<string>
  /** Whether to credit the chain's own coin. The default is true. */
  readonly coin?: boolean
}

/** Monitors whose predicates let only payments through. */
export type DepositMonitors<Event> = readonly [DepositMonitor<Event>, ...Array<DepositMonitor<Event>>]

type DepositMonitor<Event> = TypedMonitor<Event & { readonly payment: Payment }>

/** What is to be credited. */
export type Deposits = Required<Omit<AccountDepositOptions, "network" | "predicate">> & { readonly predicate?: string }

/** What one monitor of deposits matches. */
export interface DepositRule {
  /** The end of the monitor's id. It names no token and no sender, so that a change of those only edits the monitor. */
  readonly part: "coin" | "tokens"
  readonly selector: JsonObject & { readonly kind: string; readonly include: ReadonlyArray<string> }
  /** A condition whose outermost operator is not `||` or `?:`, so that `&&` can add to it. */
  readonly predicate: string
}

/** How a chain's deposits are found. */
export interface DepositChain {
  /** The format of a token's address, or null if the chain has neither tokens nor senders. */
  readonly tokenFormat: AddressFormat | null
  /** The values of `include` that all its monitors of deposits take. */
  readonly includes: ReadonlyArray<string>
  /** The senders of the coin that a service may not think of as its own. It is null if the chain has no senders. */
  readonly overlookedSenders: string | null
  readonly rulesOf: (deposits: Deposits) => ReadonlyArray<DepositRule>
}

/** Returns the condition that a field holds one of the service's own addresses. */
export const isOwn = (field: string, { list, own }: Deposits): string =>
  `(${[...new Set([list, ...own])].map((id) => `${field} in list('${id}')`).join(" || ")})`

/** Adds a user's `predicate` and `include` to a rule. A line break ends a comment, which would hide the parenthesis. */
const narrowed = (rule: DepositRule, { predicate, include }: Deposits): DepositRule => ({
  ...rule,
  selector: { ...rule.selector, include: [...new Set([...rule.selector.include, ...include.toSorted()])] },
  ...(predicate !== undefined && {
    predicate: `${rule.predicate} && (${predicate.trim()}${predicate.includes("//") ? "\n" : ""})`,
  }),
})

/** The problems of a user's `predicate` and `include`. The runtime checks the predicate's types with each monitor. */
export function* narrowingProblems({ includes }: DepositChain, { predicate, include }: Deposits): Iterable<Problem> {
  const message = predicate === undefined ? null : predicateSyntaxProblem(predicate)
  if (message !== null) yield { path: "predicate", message }
  const unknown = include.find((name) => !includes.includes(name))
  if (unknown !== undefined)
    yield { path: "include", message: `has "${oneLine(unknown, 60)}"; expected any of ${includes.join(", ")}` }
}

/**
 * The problem of deposits that leave out `own`, if they need it.
 *
 * @param none how the user says that there are no such wallets
 */
export const missingOwnProblems = (
  { overlookedSenders }: DepositChain,
  { coin }: Deposits,
  none: string,
): ReadonlyArray<Problem> => {
  if (overlookedSenders === null || !coin) return []
  const message =
    "is missing. Name the lists of your own wallets, or the gas that you send for a sweep is credited as a deposit. " +
    `Also consider ${overlookedSenders}. A withdrawal from those wallets to another customer's deposit address is then not credited, so book it yourself. ` +
    `If none of your wallets ever pays a deposit address, ${none}`
  return [{ path: "own", message }]
}

/**
 * Returns the rules for some deposits, each with its monitor's id after the network's. The order and spelling of the
 * options change no rule, so that they cause no edit of a running monitor.
 */
export const depositRules = ({ tokenFormat, rulesOf }: DepositChain, deposits: Deposits) => {
  const tokens = [...new Set(deposits.tokens.map((token) => tokenFormat!.format(tokenFormat!.parse(token)!)))]
  return rulesOf({ ...deposits, tokens: tokens.toSorted(), own: deposits.own.toSorted() }).map((rule) => ({
    ...narrowed(rule, deposits),
    id: `${deposits.list}-${rule.part}`,
  }))
}

const ResourceId = ListReference.fields.list

// A key that is undefined is refused, because an unset variable must not leave out a token or an own wallet.
const Options = Schema.Struct({
  network: ResourceId,
  list: ResourceId,
  tokens: Schema.optionalKey(Schema.Array(Schema.String)),
  own: Schema.optionalKey(Schema.Array(ResourceId)),
  coin: Schema.optionalKey(Schema.Boolean),
  predicate: Schema.optionalKey(Schema.String),
  include: Schema.optionalKey(Schema.Array(Schema.String)),
})

/** The most characters of a network's and a list's ids together, so that `NETWORK-LIST-tokens` is a monitor's id. */
const MAX_NAMES_LENGTH = 120

function* problemsOf(
  { tokenFormat }: DepositChain,
  network: string,
  { list, tokens, own, coin }: Deposits,
): Iterable<Problem> {
  if (network.length + list.length > MAX_NAMES_LENGTH)
    yield {
      path: "list",
      message: `is too long for the monitors' ids; with network, it may have ${MAX_NAMES_LENGTH} characters`,
    }
  if (!coin && tokens.length === 0)
    yield {
      path: "coin",
      message: "is false and there are no tokens, so nothing would be watched; remove it, or name tokens",
    }
  if (tokenFormat === null) {
    if (tokens.length > 0) yield { path: "tokens", message: "cannot be watched on this chain; remove the key" }
    if (own.length > 0)
      yield {
        path: "own",
        message:
          "cannot be used, because an output has no sender; remove the key, and send no change to a deposit address",
      }
    return
  }
  for (const [i, token] of tokens.entries())
    if (tokenFormat.parse(token) === null)
      yield {
        path: `tokens.${i}`,
        message:
          tokenFormat.fault?.(token) ??
          "is not a token's address on this chain, or has a wrong checksum; copy it again",
      }
}

/**
 * Makes the typed monitors of a chain's deposits. Throws if the options are wrong.
 *
 * @param name the public function, for the error
 */
export const depositMonitors = <Selector>(
  name: string,
  chain: DepositChain,
  typing: MonitorTyping<Selector>,
  options: AccountDepositOptions,
): DepositMonitors<never> => {
  const invalid = (problems: ReadonlyArray<Problem>) => {
    const lines = problems.map(({ path, message }) => (path === "" ? message : `${path}: ${message}`))
    return new TypeError([`the argument of ${name} is not valid:`, ...lines].join("\n  "))
  }
  const { network, ...given } = Result.getOrThrowWith(decodeConfig(Options, options), invalid)
  const deposits = { tokens: [], own: [], coin: true, include: [], ...given }
  const problems = [...problemsOf(chain, network, deposits), ...narrowingProblems(chain, deposits)]
  if (given.own === undefined) problems.push(...missingOwnProblems(chain, deposits, "pass own: []"))
  if (problems.length > 0) throw invalid(problems)
  const [first, ...others] = depositRules(chain, deposits).map(({ id, selector, predicate }) =>
    typedMonitor(typing, selector.kind, { id: `${network}-${id}`, network, predicate, ...selector }),
  )
  return [first!, ...others]
}
