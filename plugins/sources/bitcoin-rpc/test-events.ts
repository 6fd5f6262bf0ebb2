import { type Fields, firstFew, isListReference, type TestEvent, type TestEvents } from "../../../core/plugin/index.ts"
import { writtenAddresses } from "../../shared/blocks/addresses.ts"
import { fieldAt, leastOf, madeUp, placeOf, withChoices } from "../../shared/test-events.ts"
import { addressFormatOf, addressOfScript, anyAddress } from "./address.ts"
import { CHAINS } from "./chains.ts"
import type { Config } from "./config.ts"
import { takesOutput } from "./events.ts"
import type { BitcoinSpend } from "./monitors.ts"
import { type PaidOutput, paymentIn } from "./payment.ts"
import type { Selector, SpendSelector } from "./selector.ts"

/** The script of a test event. It pays to the hash of a public key, which all three chains can do. */
const SCRIPT = Buffer.from(`76a914${madeUp("to").toString("hex", 0, 20)}88ac`, "hex")

const spendersOf = ({ from }: SpendSelector, { interest, config, primary }: TestEvent<Config, Selector>) => {
  if (isListReference(from)) return interest.lists!(from).members(primary)
  const { parse } = config === undefined ? anyAddress : addressFormatOf(CHAINS[config.chain])
  return writtenAddresses(from).flatMap((text) => parse(text) ?? [])
}

const chainOf = ({ config }: TestEvent<Config, Selector>) => CHAINS[config?.chain ?? "bitcoin"]

const strangerOf = (event: TestEvent<Config, Selector>) => addressOfScript(chainOf(event), SCRIPT)

/** The index of an output that a test leaves out. Outputs of one transaction follow each other, and so are separate payments. */
const nextIndex = (fields: Fields, { earlier, time }: TestEvent<Config, Selector>): number => {
  const hash = fieldAt(fields, "transaction.hash")
  const last = earlier.findLast((one) => one.time === time && fieldAt(one.fields, "transaction.hash") === hash)
  return last === undefined ? 0 : (fieldAt(last.fields, "output.index") as number) + 1
}

const paymentFields = (fields: Fields, event: TestEvent<Config, Selector>): Fields => {
  const given = fields as unknown as PaidOutput
  const output =
    fieldAt(event.written as Fields, "output.index") === null ? { index: nextIndex(fields, event) } : given.output
  return { output, payment: paymentIn(chainOf(event), { ...given, output }) }
}

export const testEvents: TestEvents<Config, Selector> = {
  defaults: (event) => {
    const { selector } = event.interest
    const { kind } = selector
    return withChoices(
      event,
      { kind: [kind] },
      {
        kind,
        ...placeOf(event, (bytes) => bytes.toString("hex")),
        ...(kind === "spend" && {
          from: spendersOf(selector, event)[0] ?? strangerOf(event),
          value: 1n,
          outpoint: { hash: madeUp("coin", event.primary, event.index).toString("hex") },
          input: { first: true },
        }),
        ...(kind === "output" && {
          to: writtenAddresses(selector.to)[0] ?? strangerOf(event),
          value: leastOf(selector.min_value),
        }),
      },
    )
  },

  derive: (fields, event) => {
    const { selector } = event.interest
    if (selector.kind !== "spend") return "payment" in fields ? paymentFields(fields, event) : {}
    const { value, outputs: given } = fields as unknown as BitcoinSpend
    const watched = new Set<string | null>(spendersOf(selector, event))
    const paid = "outputs" in event.written ? given : [{ to: strangerOf(event), value, change: false }]
    const outputs = paid.map((one, index) => ({ ...one, index, change: one.change || watched.has(one.to) }))
    const total = (change: boolean) => outputs.reduce((sum, one) => (one.change === change ? sum + one.value : sum), 0n)
    return { outputs, transaction: { spent: value, change: total(true), sent: total(false) } }
  },

  miss: ({ from, to, value, coinbase }, event) => {
    const { selector } = event.interest
    const config = event.config
    if (selector.kind === "spend") {
      const spenders = spendersOf(selector, event)
      if (spenders.includes(from as string)) return null
      return `its \`from\` is ${from}, but the selector's is ${firstFew(spenders, 3)}`
    }
    if (selector.kind === "block") return null
    const { parse } = config === undefined ? anyAddress : addressFormatOf(CHAINS[config.chain])
    const wanted = writtenAddresses(selector.to)
    const least = BigInt(selector.min_value ?? 0)
    if (wanted.length > 0 && !wanted.some((one) => parse(one) === to))
      return `its \`to\` is ${to}, but the selector's is ${firstFew(wanted, 3)}`
    if (takesOutput({ least, coinbase: selector.coinbase === true }, value as bigint, coinbase === true)) return null
    return (value as bigint) < least
      ? `its \`value\` is ${value}, below the selector's \`min_value\` of ${least}`
      : "it is newly mined, which needs `coinbase: true`"
  },
}
