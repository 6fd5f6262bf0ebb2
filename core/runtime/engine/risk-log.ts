import { Effect } from "effect"
import { logPaymentRisks, type PaymentRisk, storedPaymentRisks } from "../../definitions/warnings/payment-risks.ts"
import { storedLedgerFlaws } from "../../definitions/warnings/unsafe-ledgers.ts"
import type { Surroundings } from "../../definitions/warnings/warnings.ts"

/** These are faults too, but an embedding program may have no server that would show them. */
const unsafeLedgers = (around: Surroundings): ReadonlyArray<PaymentRisk> =>
  [...around.catalog.monitors.values()]
    .flatMap((entry) => storedLedgerFlaws(around, entry))
    .map(({ text }) => ({ level: "Warn", text }))

/**
 * Logs what puts payments at risk. The stored definitions are judged only when the networks start, because the program's
 * `resources` and the seeds may correct them before that. What those changes have logged already is not repeated.
 */
export class PaymentRiskLog {
  /** The texts that were logged so far, or null once the networks have started. */
  #beforeStart: Set<string> | null = new Set()

  logChange(risks: ReadonlyArray<PaymentRisk>): Effect.Effect<void> {
    return Effect.suspend(() => {
      for (const { text } of risks) this.#beforeStart?.add(text)
      return logPaymentRisks(risks)
    })
  }

  logStart(around: Surroundings): Effect.Effect<void> {
    return Effect.suspend(() => {
      const logged = this.#beforeStart
      this.#beforeStart = null
      const risks = [...unsafeLedgers(around), ...storedPaymentRisks(around)]
      return logPaymentRisks(risks.filter(({ text }) => !logged?.has(text)))
    })
  }
}
