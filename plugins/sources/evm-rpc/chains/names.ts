import { CHAINS } from "./table.ts"

/** The short names of EIP-3770, which Safe puts before addresses, and the names that people write. */
const NAMES: Readonly<Record<number, string>> = {
  1: "eth ethereum mainnet",
  10: "oeth op optimism",
  25: "cro cronos",
  56: "bnb bsc",
  97: "bnbt",
  100: "gno gnosis",
  130: "unichain",
  137: "matic pol polygon",
  143: "monad",
  146: "sonic",
  204: "obnb opbnb",
  324: "zksync",
  480: "wc worldchain",
  999: "hyper-evm hyperevm",
  1101: "zkevm",
  1329: "sei",
  5000: "mnt mantle",
  8453: "base",
  42161: "arb1 arbitrum",
  42220: "celo",
  43113: "fuji",
  43114: "avax avalanche",
  57073: "ink",
  59144: "linea",
  80002: "amoy polygonamoy",
  80094: "berachain",
  81457: "blast",
  84532: "basesep base-sepolia",
  421614: "arb-sep arbitrum-sepolia",
  534352: "scr scroll",
  560048: "hoe hoodi",
  11155111: "sep sepolia",
  11155420: "opsep optimism-sepolia",
}

const IDS = new Map([
  ...Object.entries(NAMES).flatMap(([id, names]) => names.split(" ").map((name) => [name, Number(id)] as const)),
  ...[...CHAINS].flatMap(([id, { explorer }]) =>
    explorer === undefined ? [] : [[new URL(explorer).host, id] as const],
  ),
])

/** The chain that is called `8453`, `0x2105`, `eip155:8453`, `base` or `basescan.org`. */
export const chainIdOf = (name: string): number | undefined => {
  const number = /^(?:eip155:)?(\d{1,15}|0x[\da-f]{1,12})$/i.exec(name)?.[1]
  return number === undefined ? IDS.get(name.toLowerCase()) : Number(number)
}
