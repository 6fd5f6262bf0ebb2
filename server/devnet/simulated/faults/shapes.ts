import type { NodeFault } from "../fault.ts"
import { onBlocks, onObjects } from "./answers.ts"

const QUANTITIES = new Set(["number", "timestamp", "blockNumber", "logIndex", "transactionIndex", "blockTimestamp"])

/**
 * A node that writes quantities with leading zeros.
 * Response: Such quantities are accepted.
 */
export const leadingZeros = (): NodeFault => ({
  name: "leading-zeros",
  says: "writes quantities with leading zeros",
  answer: onObjects((object) =>
    Object.fromEntries(
      Object.entries(object).map(([key, value]) =>
        QUANTITIES.has(key) && typeof value === "string" ? [key, `0x000${value.slice(2)}`] : [key, value],
      ),
    ),
  ),
})

/**
 * The fields that `missingFields` keeps: what a source needs, what monitors of transactions read, and what reveals
 * withdrawals.
 */
const REQUIRED = new Set(
  `number hash parentHash timestamp transactions blockHash blockNumber address topics data logIndex
   transactionHash from to value input status withdrawalsRoot`.split(/\s+/),
)

/**
 * Leaves out whatever a chain may not have.
 * Response: A block needs only `number`, `hash` and `parentHash`. A log needs only `address`, `topics`, `data`, `logIndex`
 * and its block.
 */
export const missingFields = (): NodeFault => ({
  name: "missing-fields",
  says: "leaves out every field that is not required",
  answer: onObjects((object) => Object.fromEntries(Object.entries(object).filter(([key]) => REQUIRED.has(key)))),
})

/**
 * A node that leaves out the withdrawals of blocks, like a gateway that passes on only the fields that it knows.
 * Response: For `native_transfer`, another node is tried, or the network waits and sets `error`. An empty list counts
 * as omitted only on Ethereum, its testnets and development chains, and nothing does on the OP Stack, whose root has
 * another meaning.
 */
export const noWithdrawals = (instead?: null | readonly []): NodeFault => ({
  name: "no-withdrawals",
  says: "leaves out the withdrawals of blocks",
  answer: onBlocks((block) => ({ ...block, withdrawals: instead })),
})

/**
 * A node that leaves out the transactions of full blocks, as if it had only their headers.
 * Response: Another node is tried, or the network waits and sets `error`.
 */
export const noTransactions = (instead?: null | readonly []): NodeFault => ({
  name: "no-transactions",
  says: "leaves out the transactions of full blocks",
  answer: (call, view, answer) =>
    call.params[1] === true ? onBlocks((block) => ({ ...block, transactions: instead }))(call, view, answer) : answer(),
})

/**
 * Transactions of an unknown type that lack the usual fields.
 * Response: A block needs only `number`, `hash` and `parentHash`. A log needs only `address`, `topics`, `data`, `logIndex`
 * and its block.
 */
export const unknownTypes = (): NodeFault => ({
  name: "unknown-types",
  says: "has transactions of unknown types, without nonce and gas price",
  answer: onBlocks(({ transactions, ...block }) => ({
    ...block,
    size: null,
    l1FeeScalar: "0.684",
    transactions: (transactions as ReadonlyArray<unknown>).map((one) => {
      if (typeof one !== "object" || one === null) return one
      const {
        nonce: _,
        gas: __,
        maxFeePerGas: ___,
        maxPriorityFeePerGas: ____,
        ...rest
      } = one as Record<string, unknown>
      return { ...rest, type: "0x7e", mint: "0x0", sourceHash: `0x${"0".repeat(64)}` }
    }),
  })),
})

/**
 * A node that writes hashes and addresses in upper case.
 * Response: Hex is accepted in either case.
 */
export const upperCase = (): NodeFault => ({
  name: "upper-case",
  says: "writes hashes and addresses in upper case",
  answer: onObjects((object) =>
    Object.fromEntries(
      Object.entries(object).map(([key, value]) =>
        typeof value === "string" && /^0x[0-9a-f]{40,64}$/.test(value)
          ? [key, `0x${value.slice(2).toUpperCase()}`]
          : [key, value],
      ),
    ),
  ),
})

const onFields = (keys: ReadonlyArray<string>, change: (value: unknown) => unknown) =>
  onObjects((object) =>
    Object.fromEntries(Object.entries(object).map(([key, value]) => [key, keys.includes(key) ? change(value) : value])),
  )

const TIMESTAMPS = ["timestamp", "blockTimestamp"]

/**
 * A node that writes timestamps in another form or unit.
 * Response: The unit is inferred from the magnitude. `block.timestamp` is always in seconds.
 * @param digits 0 for seconds, 3 for milliseconds, 6 for microseconds, 9 for nanoseconds
 */
export const otherTimestamps = (form: "hex" | "decimal" | "number", digits: number): NodeFault => ({
  name: "other-timestamps",
  says: "writes timestamps in another form or unit",
  answer: onFields(TIMESTAMPS, (seconds) => {
    const time = BigInt(Number(seconds)) * 10n ** BigInt(digits)
    return { hex: `0x${time.toString(16)}`, decimal: `${time}`, number: Number(time) }[form]
  }),
})

/**
 * A node that sends logs with a timestamp that cannot be read.
 * Response: The header's timestamp is used. Without one, events have a null `block.timestamp`, and gates report an
 * error.
 */
export const unreadableLogTimestamps = (): NodeFault => ({
  name: "unreadable-log-timestamps",
  says: "sends logs with a timestamp that cannot be read",
  answer: onFields(["blockTimestamp"], () => "soon"),
})

/**
 * A node that sends no readable timestamp in logs or headers.
 * Response: The header's timestamp is used. Without one, events have a null `block.timestamp`, and gates report an
 * error.
 * @param instead the replacement value; by default the fields are omitted
 */
export const noTimestamps = (instead?: unknown): NodeFault => ({
  name: "no-timestamps",
  says: "sends no readable timestamp in logs or headers",
  answer: onFields(TIMESTAMPS, () => instead),
})

/**
 * A node that writes the status of a receipt as a number or a boolean.
 * Response: Numbers and booleans are accepted. An unreadable optional field counts as missing.
 */
export const otherStatus = (form: "number" | "boolean"): NodeFault => ({
  name: "other-status",
  says: `writes the status of a receipt as a ${form}`,
  answer: onFields(["status"], (status) => (form === "number" ? Number(status) : Number(status) === 1)),
})
