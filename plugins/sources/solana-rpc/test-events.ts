import { base58 } from "@scure/base"
import { BigInt as BigInts, Predicate } from "effect"
import { durationMs, type Fields, type TestEvent, type TestEvents } from "../../../core/plugin/index.ts"
import { writtenAddresses } from "../../shared/blocks/addresses.ts"
import { afterStep, type History, NO_HISTORY, worstSince } from "../../shared/blocks/balance-history.ts"
import { balanceFields } from "../../shared/blocks/balances.ts"
import { paymentOf } from "../../shared/payment.ts"
import { fieldAt, leastOf, madeUp, placeOf, withChoices } from "../../shared/test-events.ts"
import { SOL_DECIMALS } from "./address.ts"
import { associatedAccount, isAssociated, TOKEN_PROGRAMS } from "./associated-accounts.ts"
import type { Change } from "./block.ts"
import type { Config } from "./config.ts"
import { conditionsOf } from "./events.ts"
import { watchedFunds } from "./funds/steps.ts"
import { assetOfMint, chainIdOf } from "./payment.ts"
import { addressKeys, type FundsSelector, type Selector } from "./selector.ts"

type Event = TestEvent<Config, Selector>

const someAddress = (role: string): string => base58.encode(madeUp(role))

const ownDefaults = (selector: Selector): Fields => {
  if (selector.kind === "funds")
    return { ...watchedFunds(selector)!.fields, decimals: selector.mint === undefined ? SOL_DECIMALS : 0 }
  const named = new Map(addressKeys(selector))
  const addresses = (["address", "account", "owner", "mint"] as const).map((key) => [
    key,
    writtenAddresses(named.get(key))[0] ?? someAddress(key),
  ])
  return { ...Object.fromEntries(addresses), direction: selector.direction ?? "in", value: leastOf(selector.min_value) }
}

/** The default fields for each of the other changes that a test writes. */
const changeDefaults = ({ written }: Event): ReadonlyArray<Fields> => {
  const changes = Predicate.hasProperty(written["transaction"], "changes") ? written["transaction"].changes : []
  const other = someAddress("other")
  return Array.isArray(changes) ? changes.map(() => ({ owner: other, account: other, direction: "out" })) : []
}

const stepOf = (fields: Fields) => {
  const { balance, change, loss } = fields as Record<"balance" | "change" | "loss", bigint>
  const accounts = [{ account: "", before: balance - change, after: balance }]
  return {
    secondary: 0,
    decimals: fields["decimals"] as number,
    accounts,
    trusted: BigInts.max(0n, -change - loss),
    fields: () => ({}),
  }
}

/**
 * Takes the balances of a test through the window of the selector. Of `balance` and `change`, one is enough, and the
 * balance starts at 0. An entry with `change: 0` stands for the event that comes when the last loss leaves the window.
 */
const fundsFields = (selector: FundsSelector, fields: Fields, { written, earlier, time, primary }: Event): Fields => {
  const given = (key: string) => (written[key] === undefined ? undefined : (fields[key] as bigint))
  const last = earlier.at(-1)?.fields["balance"] as bigint | undefined
  const balance = given("balance") ?? BigInts.max(0n, (last ?? 0n) + (given("change") ?? 0n))
  const change = given("change") ?? balance - (last ?? 0n)
  const isTrusted = writtenAddresses(selector.trusted).includes(fields["receiver"] as string)
  const own = { ...fields, balance, change, loss: given("loss") ?? (isTrusted ? 0n : -change) }
  const windowMs = durationMs(selector.window)
  const after = (history: History, one: Event["earlier"][number]) =>
    afterStep(
      history,
      stepOf(one.fields),
      { primary: fieldAt(one.fields, "block.number") as number, time: one.time },
      windowMs,
      selector.long_window === undefined ? undefined : durationMs(selector.long_window),
    )
  const before = earlier.reduce(after, NO_HISTORY)
  const block = { primary, time, hash: fieldAt(fields, "block.hash") as string }
  return {
    ...balanceFields(after(before, { fields: own, time }), block, stepOf(own)),
    worst_percent: worstSince(before, time - windowMs),
  }
}

/** Adds the payment to the derived fields of a change. A test gives no account's index, so its address stands in for that. */
const withPayment = (derived: Fields, fields: Fields, { written, config }: Event): Fields => {
  const paid = {
    chain: chainIdOf(config?.chain ?? "mainnet"),
    asset: "mint" in fields ? assetOfMint(fields["mint"] as string) : null,
    from: fieldAt(fields, "sender") as string | null,
    to: (fields["owner"] ?? fields["address"]) as string,
    amount: (written["received"] === undefined ? derived : fields)["received"] as bigint,
    transaction: (fieldAt(fields, "paid_in.hash") ?? fieldAt(fields, "transaction.hash")) as string,
  }
  return { ...derived, payment: paymentOf(paid, (derived["account"] ?? fields["account"] ?? paid.to) as string) }
}

export const testEvents: TestEvents<Config, Selector> = {
  defaults: (event) => {
    const { selector } = event.interest
    const { block, transaction } = placeOf(event, base58.encode)
    return withChoices(
      event,
      { kind: [selector.kind], direction: ["in", "out"] },
      {
        ...ownDefaults(selector),
        kind: selector.kind,
        block,
        transaction: { ...transaction, fee_payer: someAddress("fee_payer"), changes: changeDefaults(event) },
      },
    )
  },

  derive: (fields, event) => {
    const { selector } = event.interest
    if (selector.kind === "funds") return fundsFields(selector, fields, event)
    const isIn = fields["direction"] === "in"
    const given = fields["value"] as bigint
    const value = event.written["value"] === undefined ? BigInts.max(given, fields["received"] as bigint) : given
    const common = {
      value,
      balance: isIn ? value : 0n,
      received: isIn && fields["owner_changed"] !== true ? value : 0n,
      transaction: { signers: [fieldAt(fields, "transaction.fee_payer") as string] },
    }
    if (selector.kind === "native_balance") return withPayment(common, fields, event)
    const { account, owner, mint } = fields as Record<"account" | "owner" | "mint", string>
    const ofAccount =
      (event.written["account"] ?? selector.account) === undefined
        ? { account: associatedAccount(owner, mint, TOKEN_PROGRAMS[0]!), associated: true }
        : { associated: isAssociated(account, owner, mint) }
    return withPayment({ ...common, ...ofAccount }, fields, event)
  },

  miss: (fields, { interest, primary }) => {
    const { selector } = interest
    const missed = (key: string, field = key) =>
      `its \`${field}\` is ${fields[field]}, which misses the selector's \`${key}\``
    if (selector.kind === "funds") {
      const { address, mint } = watchedFunds(selector)!.fields
      if (fields["address"] !== address) return missed(selector.owner === undefined ? "account" : "owner", "address")
      return fields["mint"] === mint ? null : missed("mint")
    }
    if (fields["value"] === 0n) return "its `value` is 0, which is no change"
    const [before, after] = fields["direction"] === "in" ? [0n, fields["value"]] : [fields["value"], 0n]
    const change = { ...fields, before, after } as Change
    const key = conditionsOf({ ...interest, selector }).find(({ holds }) => !holds(change, primary))?.key
    return key === undefined ? null : missed(key, key === "min_value" ? "value" : key)
  },
}
