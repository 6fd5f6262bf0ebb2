/** The least and the most that one whole coin or token may be worth, in cents of a US dollar. */
export interface Worth {
  readonly least: bigint
  readonly most: bigint
}

/** The bounds in dollars, by a part of the symbol. The bounds are so wide that no price is needed. */
const BOUNDS: ReadonlyArray<readonly [symbol: RegExp, least: number, most: number]> = [
  [/BTC/, 5000, 500_000],
  [/ETH/, 300, 20_000],
  [/BNB/, 30, 5000],
  [/AVAX/, 1, 500],
  [/^W?(POL|MATIC)$/, 0.01, 10],
  [/USD|DAI|EUR/, 0.5, 2],
]

/** Estimates the worth of a chain's coin or of a major token; null if it is not known. Any other token could claim any symbol. */
export const worthOf = (symbol: string | null): Worth | null => {
  const [, least, most] = BOUNDS.find(([pattern]) => pattern.test(symbol ?? "")) ?? []
  return least === undefined ? null : { least: BigInt(least * 100), most: BigInt(most! * 100) }
}
