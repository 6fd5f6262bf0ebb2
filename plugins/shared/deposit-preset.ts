/* The parameter `payments` of the preset `deposits`, with which it writes the monitors that a program would declare. */
import { Schema } from "effect"
import type { Inspection, MonitorDraft, Preset, PresetParameter } from "../../core/plugin/index.ts"
import { ListReference } from "../../core/plugin/index.ts"
import { type DepositChain, depositRules, type Deposits, missingOwnProblems, narrowingProblems } from "./deposits.ts"
import { draftsFrom, type Values } from "./preset-values.ts"

const PAYMENTS: PresetParameter = {
  name: "payments",
  description:
    "required with list; set it to true for a ledger, so that each deposit is found and has a payment ID that survives reorgs",
  type: "text",
}

/** Neither value is a safe default: true would give an existing ledger a second monitor, and false misses deposits. */
const PAYMENTS_MISSING =
  "is required with list. Set it to true to credit deposits. Set it to false only for alerts, or to keep monitors that were written without it, because those can miss deposits and have no payment id"

/** The parameters that need `payments` on every chain. */
const NARROWING: ReadonlyArray<PresetParameter> = [
  {
    name: "predicate",
    description: "with payments=true, an extra condition that each deposit must meet",
    type: "text",
  },
  {
    name: "include",
    description: "with payments=true, extra values for the selectors' include option, separated by commas",
    type: "text",
  },
]

/** The further parameters of a chain with tokens and senders. */
const OF_ACCOUNTS: ReadonlyArray<PresetParameter> = [
  {
    // `add --set tokens=…` goes to every preset that has a parameter of that name, and is meant for `funds-leaving`.
    name: "assets",
    description: "with payments=true, more tokens to credit, separated by commas",
    type: "address",
    many: true,
  },
  {
    name: "own",
    description:
      "with payments=true, the IDs of lists of your own wallets, or [] if there are none; transfers from them are not deposits. It is required unless coin=false",
    type: "text",
  },
  { name: "coin", description: "with payments=true, set it to false to ignore the native token", type: "text" },
]

interface PresetChain<Facts> extends DepositChain {
  readonly isToken: (inspection: Inspection<Facts>) => boolean
  /** The id of the monitor that the preset writes for an address and a list without `payments`. */
  readonly plainId: (inspection: Inspection<Facts>, list: string) => string
  /** What the user must know about the monitor of the coin. */
  readonly coinComment: string
}

const flagOf = (values: Values, name: string, otherwise: boolean): boolean => {
  const text = values.text(name) ?? `${otherwise}`
  if (text !== "true" && text !== "false") values.refuse(name, "is neither true nor false")
  return text !== "false"
}

const readDeposits = (values: Values, tokens: ReadonlyArray<string>): Deposits => {
  const list = values.list("list") ?? ""
  const coin = flagOf(values, "coin", true)
  const own = values.text("own") === "[]" ? [] : (values.text("own")?.split(/[\s,]+/) ?? [])
  if (list === "")
    values.problems.push({ path: "list", message: "is missing: payments needs the id of a list of deposit addresses" })
  if (!own.every((id) => Schema.is(ListReference)({ list: id })))
    values.refuse("own", "is not the ids of lists, separated by commas")
  if (!coin && tokens.length === 0) values.refuse("coin", "leaves nothing to watch; name tokens in assets")
  if (values.text("amount") !== undefined)
    values.refuse("amount", "cannot be combined with payments; test payment.amount in the parameter predicate")
  const predicate = values.text("predicate")
  const include = values.text("include") ?? ""
  return {
    list,
    tokens,
    own,
    coin,
    include: include.match(/[^\s,;"'[\]]+/g) ?? [],
    ...(predicate !== undefined && { predicate }),
  }
}

const paymentDrafts = <Facts>(
  chain: PresetChain<Facts>,
  subject: Inspection<Facts>,
  values: Values,
  inspected: Readonly<Record<string, Inspection<Facts>>>,
): ReadonlyArray<MonitorDraft> => {
  for (const [key, named] of Object.entries(inspected)) {
    const message = `${named.address} was not recognised as a token; check the address and the network`
    if (!chain.isToken(named)) values.problems.push({ path: key.split(".")[0]!, message })
  }
  const tokens = [subject, ...Object.values(inspected)].filter(chain.isToken).map(({ address }) => address)
  const deposits = readDeposits(values, tokens)
  values.problems.push(...narrowingProblems(chain, deposits))
  if (values.text("own") === undefined) values.problems.push(...missingOwnProblems(chain, deposits, "set own='[]'"))
  const caution = `${subject.address} is taken for a deposit address, and is watched only if the list ${deposits.list} holds it`
  return depositRules(chain, deposits).map(({ part, ...rule }) => ({
    ...rule,
    title: `${part === "coin" ? "Deposit" : "Token deposit"} to the list ${deposits.list}`,
    severity: "info",
    message: "Deposit: {{ message.text }}",
    ...(!chain.isToken(subject) && { caution }),
    // That monitor's matches have no payment, so a ledger would count them too.
    overlaps: { id: chain.plainId(subject, deposits.list), selector: {} },
    comments: {
      selector:
        part === "coin" ? chain.coinComment : "To credit another token, add it here, and keep the monitor's id.",
      predicate: "Credit payment.amount once for each payment.id.",
    },
  }))
}

/** Gives a chain's preset `deposits` the parameter `payments`. Without that, it writes what it does alone. */
export const withPayments = <Facts>(plain: Preset<Facts>, chain: PresetChain<Facts>): Preset<Facts> => ({
  ...plain,
  parameters: [...plain.parameters, PAYMENTS, ...(chain.tokenFormat === null ? [] : OF_ACCOUNTS), ...NARROWING],
  misfit: (subject, written) => (written["payments"] === "true" ? null : plain.misfit(subject, written)),
  generate: (subject, written, inspected) =>
    draftsFrom(written, (values) => {
      if (flagOf(values, "payments", false)) return paymentDrafts(chain, subject, values, inspected)
      for (const { name } of [...OF_ACCOUNTS, ...NARROWING])
        if (name in written) values.refuse(name, "needs payments=true")
      if ("list" in written && !("payments" in written)) {
        values.problems.push({ path: "payments", message: PAYMENTS_MISSING })
        return []
      }
      const drafts = plain.generate(subject, written, inspected)
      if (!("problems" in drafts)) return drafts
      values.problems.push(...drafts.problems)
      return []
    }),
})
