import type { JsonObject, MonitorDraft, Preset } from "../../../core/plugin/index.ts"
import { withPayments } from "../../shared/deposit-preset.ts"
import { draftsFrom, type Values } from "../../shared/preset-values.ts"
import { shortAddress } from "../../shared/worded-values.ts"
import { SOLANA_DEPOSITS } from "./deposits.ts"
import { fundsLeaving } from "./funds/preset.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import { type Facts, idPart, type Inspected, unlessMint } from "./inspect.ts"
import { DEPOSIT_MESSAGE } from "./warnings.ts"

/** Returns the selector for the changes of what an address holds, or of every account of a mint. */
const balanceOf = ({ address, facts: { kind } }: Inspected): JsonObject => {
  if (kind === "mint") return { kind: "token_balance", mint: address }
  return kind === "token-account" ? { kind: "token_balance", account: address } : { kind: "native_balance", address }
}

const leastOf = (values: Values, { facts }: Inspected) => {
  const { value, shown } = values.amount("amount", facts.decimals)
  if (value >= 2n ** 64n) values.refuse("amount", "is larger than any balance can be")
  return { shown, key: value > 0n ? { min_value: `${value}` } : {} }
}

const largeTransfer: Preset<Facts> = {
  name: "large-transfer",
  description: "An account receives at least an amount of a token, or a wallet's balance changes by that much.",
  parameters: [
    {
      name: "amount",
      description: "the smallest amount to report, in whole tokens or SOL",
      type: "amount",
      required: true,
    },
  ],
  misfit: ({ address, facts }) => (facts.kind === "program" ? `${address} is a program, not a mint or a wallet` : null),
  generate: (subject, written) =>
    draftsFrom(written, (values) => {
      const { shown, key } = leastOf(values, subject)
      const isMint = subject.facts.kind === "mint"
      const draft: MonitorDraft = {
        id: `${idPart(subject)}-large-transfer`,
        title: `Large transfer ${isMint ? "of" : "to or from"} ${subject.labels?.[subject.address] ?? shortAddress(subject.address)}`,
        severity: "warning",
        selector: { ...balanceOf(subject), ...(isMint && { direction: "in" }), ...key },
        message: `{{ message.text }}. The limit is ${shown}.`,
        comments: { selector: `min_value is in the smallest unit: there are ${subject.facts.decimals} decimals.` },
      }
      return [draft]
    }),
}

const deposit = (id: string, title: string, selector: JsonObject, comment: string): MonitorDraft => ({
  id,
  title,
  severity: "info",
  selector: { ...selector, direction: "in", include: ["changes"] },
  predicate: "min_value" in selector ? `received >= ${selector["min_value"]}` : "received > 0",
  message: DEPOSIT_MESSAGE,
  comments: {
    selector: comment,
    predicate: "Credit received, not value: it leaves out own funds, returned rent and accounts that change hands.",
  },
})

const SMALLEST_UNIT = "min_value is in the smallest unit."

const plainDeposits: Preset<Facts> = {
  name: "deposits",
  description: "A wallet receives SOL or a token.",
  parameters: [
    {
      name: "token",
      description:
        "the mint of the only token to watch; if neither token nor amount is set, SOL and all tokens are watched",
      type: "address",
    },
    {
      name: "amount",
      description: "the smallest deposit to report, in SOL, or in whole tokens if token is set",
      type: "amount",
    },
    { name: "list", description: "the ID of a list of wallets; the address is then the mint", type: "text" },
  ],
  misfit: (subject, { list }) => {
    if (list !== undefined) return unlessMint(subject)
    const { kind } = subject.facts
    return kind === "mint" || kind === "program" ? `${subject.address} is a ${kind}, not a wallet` : null
  },
  generate: (subject, written, { token }) =>
    draftsFrom(written, (values) => {
      const id = `${idPart(subject)}-deposits`
      const name = shortAddress(subject.address)
      const list = values.list("list")
      const tokens = (variant: string, title: string, mint: Inspected, path: string, owner: string | JsonObject) => {
        const fault = unlessMint(mint)
        if (fault !== null) values.problems.push({ path, message: `${fault}; check the address and the network` })
        const selector = { kind: "token_balance", owner, mint: mint.address, ...leastOf(values, mint).key }
        return [deposit(`${id}-${variant}`, title, selector, SMALLEST_UNIT)]
      }
      if (list !== undefined) {
        if (token !== undefined) values.refuse("token", "cannot be combined with list; give the mint as the address")
        return tokens(list, `Deposit of ${name}`, subject, "address", { list })
      }
      const isAccount = subject.facts.kind === "token-account"
      if (token !== undefined) {
        if (isAccount) values.refuse("token", "cannot be given for a token account, which holds one token")
        return tokens(
          idPart(token),
          `Deposit of ${shortAddress(token.address)} to ${name}`,
          token,
          "token",
          subject.address,
        )
      }
      const least = leastOf(values, subject).key
      const selector = { ...balanceOf(subject), ...least }
      if (isAccount) return [deposit(id, `Deposit to ${name}`, selector, SMALLEST_UNIT)]
      const once = "Wrapped SOL is a deposit when it arrives as a token, not when it is unwrapped."
      const coin = deposit(`${id}-coin`, `Deposit to ${name}`, selector, once)
      if (values.text("amount") !== undefined) {
        const wrapped = { kind: "token_balance", owner: subject.address, mint: [...WRAPPED_SOL], ...least }
        return [coin, deposit(`${id}-wrapped`, `Deposit of wrapped SOL to ${name}`, wrapped, SMALLEST_UNIT)]
      }
      const anyone = "Anyone can make a token. Before you credit deposits, list your tokens and wrapped SOL under mint."
      const any = { kind: "token_balance", owner: subject.address }
      return [coin, deposit(`${id}-tokens`, `Token deposit to ${name}`, any, anyone)]
    }),
}

const deposits = withPayments(plainDeposits, {
  ...SOLANA_DEPOSITS,
  isToken: ({ facts }) => facts.kind === "mint",
  plainId: (subject, list) => `${idPart(subject)}-deposits-${list}`,
  coinComment: "Wrapped SOL is the coin too, and the monitor of tokens reports it.",
})

export const PRESETS: ReadonlyArray<Preset<Facts>> = [fundsLeaving, largeTransfer, deposits]
