import { isDirect, type StateRequest } from "../selectors/reads/request.ts"
import type { StateRoute } from "./state-route.ts"

/** Stands for the chain's coin where an asset is a token's address. */
export const COIN = "coin"

/** The coin or a token of one address, in lower case. */
export interface Holding {
  readonly asset: string
  readonly holder: string
  readonly request: StateRequest
}

export const keyOf = ({ asset, holder }: Pick<Holding, "asset" | "holder">): string => `${asset} ${holder}`

/** Returns the holding whose balance a route watches over a window, or null for any other selector. */
export const holdingOf = (route: StateRoute): (Holding & { readonly index: number }) | null => {
  const { reads, window, keyType } = route.watched
  const index = reads.findIndex(({ isOptional }) => !isOptional)
  const { holder = null } = reads[index] ?? {}
  if (window === null || keyType !== null || holder === null) return null
  const request = route.requestsOf(route.membersAt(0)[0]!)[index] as StateRequest
  if (!isDirect(request) || request.blocksAgo > 0) return null
  return { asset: request.kind === "balance" ? COIN : request.address.toLowerCase(), holder, request, index }
}
