import type { DepositChain } from "../../shared/deposits.ts"
import { Included } from "./selector.ts"

/** How deposits are found on Bitcoin. Newly mined coins are left out, because they cannot be spent at first. */
export const BITCOIN_DEPOSITS: DepositChain = {
  tokenFormat: null,
  includes: Included.literals,
  overlookedSenders: null,
  rulesOf: ({ list }) => [
    { part: "coin", selector: { kind: "output", to: { list }, include: ["payment"] }, predicate: "has(payment)" },
  ],
}
