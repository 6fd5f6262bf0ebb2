/* Helps the source of each chain to say which payments a selector accepts. */
import { isListReference, type PaymentFilter, type PaymentScope } from "../../core/plugin/index.ts"

/** The filter of a selector that finds only the chain's own coin. */
export const NO_TOKENS: PaymentFilter = { role: "asset", field: ["payment", "asset"], addresses: [] }

/** @param written the selector's key: one address, several, a list, or undefined for any */
export const paymentFilter = (
  role: PaymentFilter["role"],
  field: PaymentFilter["field"],
  written: unknown,
): PaymentFilter => {
  if (written === undefined || isListReference(written)) return { role, field, addresses: written }
  return { role, field, addresses: [written].flat().map(String) }
}

/** The assets of the addresses in a filter. A list counts as several, because it can grow. */
export const assetsOf = (
  { addresses }: PaymentFilter,
  assetOf: (address: string) => string | null,
): PaymentScope["assets"] => (addresses === undefined || "list" in addresses ? "several" : addresses.map(assetOf))
