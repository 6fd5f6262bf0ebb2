/* Which of Safe's two lists of proposals a network reads: that of the Queue Service, and the old one of the Transaction Service. */
import { Predicate } from "effect"
import { formatDuration, parseHttpUrl } from "../../../../../core/plugin/index.ts"
import { knownChain, LOCAL_CHAINS } from "../../chains/table.ts"
import { type Config } from "../../config.ts"
import { SAFE_ORIGIN } from "./origin.ts"
import { publishedGapMs } from "./quota.ts"

export type ListName = "queue" | "old"

/** The key of `safe_service` that has the URL of each list. */
export const URL_KEYS = { queue: "queue_url", old: "url" } as const

export type SafeConfig = Pick<Config, "chain_id" | "safe_service">

/** The URL of each list that is read, or the reference to it. Safe's own services are asked only if no URL is set. */
export const urlsOf = ({
  chain_id,
  safe_service: service,
}: SafeConfig): Partial<Record<ListName, string | undefined>> => {
  if (service === undefined) return {}
  if ((service.queue_url ?? service.url) !== undefined) return { queue: service.queue_url, old: service.url }
  if (LOCAL_CHAINS.has(chain_id)) return {}
  const name = knownChain(chain_id)?.safeServiceName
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
