import { formatDuration, type MonitorDraft, type Preset } from "../../../core/plugin/index.ts"
import { LEVELS, LONG_WINDOW } from "../../shared/fall-levels.ts"
import { draftsFrom, INCIDENT_COMMENT, TOLERANCES, upToDays } from "../../shared/preset-values.ts"
import { type Chain, DECIMALS } from "./chains.ts"
import { NOT_RETURNED } from "./wording.ts"
import { LIST, watchedBy } from "./preset-list.ts"

/** What does not return to a watched address. Unlike the payments, it includes the fee. */
const LOSS = "transaction.spent - transaction.change"

/**
 * What a transaction takes: its loss, or its payments to others if those are larger. They can be, because the node may
 * not have told of every coin that is spent.
 */
const TAKEN = `max(transaction.sent, ${LOSS})`

/**
 * Adds up shares of what was left each time. Each counts as 2s / (2 - s), in millionths, which is nearly its logarithm. So
 * the sum reaches the limit no later than the shares have together taken that much, and hardly earlier.
 */
const sumOfShares = (millionths: bigint) => ({
  of: `${TAKEN} * 2000000 / (transaction.spent * 2 - ${TAKEN}) + 1`,
  above: `${(millionths * 2_000_000n) / (2_000_000n - millionths)}`,
})

/**
 * The preset that reports coins leaving a wallet. A node tells no balance, so a loss is compared with what its
 * transaction spends, which never makes its share too small. For example, if a wallet of 100 BTC spends a coin of 1 BTC
 * and gets 0.4 BTC back, the share is 60 %.
 *
 * There is no `trusted`, because coins at an address that the monitor does not watch could leave unseen.
 */
export const fundsLeaving: Preset<Chain> = {
  name: "funds-leaving",
  description: "Coins leave an address, as a payment or as an excessive fee.",
  parameters: [
    {
      name: "amount",
      type: "amount",
      description: "the smallest loss to report, in whole coins; by default any payment",
    },
    {
      name: "percent",
      type: "number",
      description: `the smallest loss that is critical, in percent of the coins that the transaction spends; by default ${LEVELS.critical}, or 0 if amount is set`,
      formerDefault: "0",
      range: TOLERANCES,
    },
    {
      name: "window",
      type: "duration",
      description: "the time within which smaller losses add up",
      default: "1h",
      range: upToDays(30),
    },
    LIST,
  ],
  essential: true,
  misfit: () => null,
  generate: ({ address, labels, facts: { unit, highFee } }, written) =>
    draftsFrom(written, (values): ReadonlyArray<MonitorDraft> => {
      const amount = values.amount("amount", DECIMALS)
      if (amount.value >= 2n ** 63n) values.refuse("amount", "is larger than any amount can be")
      const window = values.duration("window", 30)
      const { idPart, label, addresses } = watchedBy(address, values, labels?.[address])
      const hasAmount = amount.value > 0n
      const limit = hasAmount ? amount.expression : `units('${highFee}', ${DECIMALS})`
      const isLarge = hasAmount
        ? `transaction.sent >= ${limit} || ${LOSS} >= ${limit}`
        : `transaction.sent > 0 || ${LOSS} >= ${limit} || (${LOSS}) * 5 >= transaction.spent`
      const shown = (variable: string) => `{{ ${variable} | units(${DECIMALS}) }} ${unit}`
      const share = values.tolerance("percent", hasAmount ? "0" : `${LEVELS.critical}`)
      const hasLevels = share.millionths > 0n
      const isCritical = share.isReachedBy(TAKEN, "transaction.spent")
      const selector = { kind: "spend", from: addresses }
      const payment = {
        selector,
        title: `${unit} is leaving ${label}`,
        message: `{{ message.text }}. Of ${shown("event.transaction.spent")} spent in all, ${shown("event.transaction.change")} ${NOT_RETURNED}`,
      }
      const byShare: ReadonlyArray<MonitorDraft> = [
        {
          ...payment,
          id: `${idPart}-funds-leaving-in-part`,
          severity: "warning",
          predicate: `input.first && (${isLarge}) && !(${isCritical})`,
          comments: { predicate: `Warns of a transaction that takes less than ${share.shown} of what it spends.` },
        },
        {
          selector,
          id: `${idPart}-funds-leaving-slowly`,
          title: `${unit} keeps leaving ${label}`,
          severity: "critical",
          message: `{{ count }} transactions within a day each took a part of the coins that they spent. Together, that may be ${share.shown} of the funds.`,
          predicate: `input.first && ${TAKEN} > 0 && !(${isCritical})`,
          gate: { type: "sum", ...sumOfShares(share.millionths), window: LONG_WINDOW.text, incident: idPart },
          comments: {
            gate: `Adds up the shares that were taken, in millionths, until they make ${share.shown}. ${INCIDENT_COMMENT}`,
          },
        },
      ]
      return [
        {
          ...payment,
          id: `${idPart}-funds-leaving`,
          severity: "critical",
          predicate: `input.first && (${isLarge})${hasLevels ? ` && ${isCritical}` : ""}`,
          gate: { type: "max_once", by: "transaction.hash", window: "1s", incident: idPart },
          comments: {
            gate: `It drops no transaction. ${INCIDENT_COMMENT}`,
            selector: "Only an output to an address under from counts as change, so watch all addresses of the wallet.",
            predicate: hasLevels
              ? `One alarm for each transaction that takes ${share.shown} or more of what it spends.`
              : hasAmount
                ? `One alarm for each transaction that takes ${amount.shown} ${unit} or more, including its fee.`
                : `One alarm for each transaction that pays anyone else, or whose fee reaches ${highFee} ${unit} or a fifth of what it spends.`,
          },
        },
        {
          selector,
          severity: hasLevels && !hasAmount ? "warning" : "critical",
          id: `${idPart}-funds-leaving-in-steps`,
          title: `${unit} is leaving ${label} in small steps`,
          message: `{{ count }} transactions took ${shown("sum")} within ${formatDuration(window.ms)}, including their fees.`,
          predicate: `input.first && ${LOSS} > 0 && !(${isLarge})`,
          gate: { type: "sum", of: LOSS, above: `${limit} - 1`, window: window.text, incident: idPart },
          comments: { gate: "Adds up the losses that are too small for an alarm of their own." },
        },
        ...(hasLevels ? byShare : []),
      ]
    }),
}
