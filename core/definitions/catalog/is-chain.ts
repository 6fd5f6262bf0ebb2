import { Result } from "effect"
import type { Catalog } from "./catalog.ts"

/** Whether texts call a network's positions blocks. Its first valid monitor decides, and without one they do. */
export const isChain = ({ monitors }: Pick<Catalog, "monitors">, network: string): boolean => {
  for (const { active } of monitors.of(network)) if (Result.isSuccess(active)) return active.success.compiled.isChain
  return true
}
