/* Which of Safe's two lists of proposals a network reads: that of the Queue Service, and the old one of the Transaction Service. */
import { Predicate } from "effect"
import { formatDuration, parseHttpUrl } from "../../../../../core/plugin/index.ts"
import { type Config, LOCAL_CHAINS } from "../../config.ts"
import { SAFE_ORIGIN } from "./origin.ts"
import { publishedGapMs } from "./quota.ts"

export type ListName = "queue" | "old"

/** The key of `safe_service` that has the URL of each list. */
export const URL_KEYS = { queue: "queue_url", old: "url" } as const

export type SafeConfig = Pick<Config, "chain_id" | "safe_service">

/** The names of chains in the URLs of Safe's own service, from the package @safe-global/api-kit. */
const CHAIN_NAMES: Readonly<Record<number, string>> = {
  1: "eth",
  10: "oeth",
  56: "bnb",
  100: "gno",
  130: "unichain",
  137: "pol",
  143: "monad",
  146: "sonic",
  204: "opbnb",
  324: "zksync",
  480: "wc",
  5000: "mantle",
  8453: "base",
  42161: "arb1",
  42220: "celo",
  43114: "avax",
  57073: "ink",
  59144: "linea",
  80094: "berachain",
  84532: "basesep",
  534352: "scr",
  11155111: "sep",
}

/** The URL of each list that is read, or the reference to it. Safe's own services are asked only if no URL is set. */
export const urlsOf = ({
  chain_id,
  safe_service: service,
}: SafeConfig): Partial<Record<ListName, string | undefined>> => {
  if (service === undefined) return {}
  if ((service.queue_url ?? service.url) !== undefined) return { queue: service.queue_url, old: service.url }
  if (LOCAL_CHAINS.has(chain_id)) return {}
  const name = CHAIN_NAMES[chain_id]
  return { queue: `${SAFE_ORIGIN}/queue`, old: name && `${SAFE_ORIGIN}/tx-service/${name}` }
}

const isSafesOwn = (url: string | undefined): boolean => parseHttpUrl(url ?? "")?.origin === SAFE_ORIGIN

/** Whether a network reads nothing but the old list at Safe's own service, which may be empty without any error. */
export const readsOnlyOldList = (service: Config["safe_service"]): boolean =>
  service?.queue_url === undefined && isSafesOwn(service?.url)

export const ONLY_OLD_LIST = `safe_service.url names only the old list of Safe's own service, which may lack proposals; remove it, or also set safe_service.queue_url to ${SAFE_ORIGIN}/queue`

/** The warning of a monitor of a Safe's queue whose network reads only the old list. */
export const oldListWarnings = (
  selector: object,
  { safe_service: service }: Pick<Config, "safe_service">,
): ReadonlyArray<string> => {
  const isOfSafe = "each" in selector && Predicate.hasProperty(selector.each, "queue") && selector.each.queue === "safe"
  return isOfSafe && readsOnlyOldList(service) ? [ONLY_OLD_LIST] : []
}

/** Says what a network cannot see of the queues of its Safes: all of it, or what happens between two reads. */
export const unseenInQueues = ({ safe_service: service }: Pick<Config, "safe_service">): string => {
  if (service === undefined)
    return "What waits for a Safe's signatures is not watched; to have Safe's service asked, give the network safe_service: { api_key: KEY }."
  const gap = formatDuration(Math.ceil(publishedGapMs(service.api_key !== undefined) / 1000) * 1000)
  const url = service.queue_url ?? service.url
  const takers = readsOnlyOldList(service) ? "Safes" : "networks"
  const pace =
    url === undefined || isSafesOwn(url)
      ? `All ${takers} take turns, and the free quota of Safe's service allows one every ${gap}`
      : "The service that safe_service names is asked every 30 s, unless it has a quota"
  return `A proposal that runs before its Safe's next turn is not told. ${pace}.`
}
