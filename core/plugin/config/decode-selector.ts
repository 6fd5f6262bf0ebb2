import { Result } from "effect"
import type { Problem } from "../../model/problem.ts"
import { type FindExtension, withExtensions } from "../contract/extension.ts"
import type { PaymentFilter, SourcePlugin } from "../contract/source.ts"
import { decodeConfig } from "./decode-config.ts"

/** A source plugin with the extensions that are loaded for it. */
export interface ExtendedSource<Selector = any> extends SourcePlugin<any, Selector> {
  readonly findExtension?: FindExtension | undefined
  /** The filters of `paymentScopeOf` on the network. */
  readonly paymentFiltersOf?: ((selector: Selector) => ReadonlyArray<PaymentFilter> | undefined) | undefined
}

/** A selector as the hooks of its source get it. */
export const decodeSelector = <Selector>(
  { selector, findExtension }: Pick<ExtendedSource<Selector>, "selector" | "findExtension">,
  json: unknown,
): Result.Result<Selector, ReadonlyArray<Problem>> =>
  Result.map(decodeConfig(selector, json), (decoded) => withExtensions(decoded, findExtension))
