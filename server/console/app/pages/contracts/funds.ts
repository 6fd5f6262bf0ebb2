/** The fields of a holding that tell which funds it counts. */
export interface Funds {
  readonly network: string
  readonly address: string
  readonly asset: string
  readonly isTotal: boolean
}

const overlap = (a: Funds, b: Funds): boolean =>
  a.isTotal !== b.isTotal && a.asset === b.asset && a.address === b.address && a.network === b.network

/** Keeps only the first of a vault's total assets and its cash, which they include. Pass the largest holdings first. */
export const eachOnce = <Holding extends Funds>(holdings: ReadonlyArray<Holding>): ReadonlyArray<Holding> =>
  holdings.filter((holding, i) => !holdings.slice(0, i).some((larger) => overlap(larger, holding)))
