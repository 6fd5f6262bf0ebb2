import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Sparkline } from "../../ui/plots.tsx"
import { lagText, networkState } from "../networks/state.tsx"
import { troubledFirst } from "./order.ts"

export const NETWORKS = graphql(`
  query NetworkLags {
    networks {
      id
      state
      error
      errorCode
      isLate
      lag
      lagSeconds
      isChain
      monitorCount
    }
  }
`)

type Network = ResultOf<typeof NETWORKS>["networks"][number]

const SAMPLES = 60

/** The least lag at the top of a sparkline, because a few blocks are normal. */
const LEAST_SCALE = 10

/**
 * The recent lags of each network. The server keeps no such history, so the tab does, also while another page is shown.
 */
let history = { at: 0, lags: new Map<string, ReadonlyArray<number>>() }

/** Adds the reading of one time to the history, once. */
const recorded = (networks: ReadonlyArray<Network>, at: number) => {
  if (at > history.at) {
    const lags = networks.map(({ id, lag }) => {
      const earlier = history.lags.get(id) ?? []
      return [id, lag === null ? earlier : [...earlier, Number(lag)].slice(-SAMPLES)] as const
    })
    history = { at, lags: new Map(lags) }
  }
  return history.lags
}

export const Networks = ({ networks, at }: { readonly networks: ReadonlyArray<Network>; readonly at: number }) => {
  const lags = recorded(networks, at)
  return (
    <ul className="overview-networks">
      {troubledFirst(networks, networkState).map((network) => {
        const { id } = network
        return (
          <li key={id} className="panel">
            <Link href={paths.network(id)} className="overview-name truncate" title={id}>
              {id}
            </Link>
            <Status {...networkState(network)} />
            <span className="muted truncate">Lag {lagText(network)}</span>
            <Sparkline label={`Lag of ${id}`} values={lags.get(id) ?? []} scale={LEAST_SCALE} />
          </li>
        )
      })}
    </ul>
  )
}
