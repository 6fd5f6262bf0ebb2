import { CHAINS } from "./table.ts"

const IDS = new Map(
  CHAINS.flatMap(({ id, names = [], explorer }) =>
    (explorer === undefined ? names : [...names, new URL(explorer).host]).map((name) => [name, id] as const),
  ),
)

/** The chain that is called `8453`, `0x2105`, `eip155:8453`, `base` or `basescan.org`. */
export const chainIdOf = (name: string): number | undefined => {
  const number = /^(?:eip155:)?(\d{1,15}|0x[\da-f]{1,12})$/i.exec(name)?.[1]
  return number === undefined ? IDS.get(name.toLowerCase()) : Number(number)
}
