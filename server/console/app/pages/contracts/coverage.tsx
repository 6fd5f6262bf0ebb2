import { useEffect, useRef } from "react"
import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useNameOf } from "../../api/names.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge, Status } from "../../ui/badge.tsx"
import { Button, LinkButton } from "../../ui/button.tsx"
import { counted, sentence, shortHex, visible } from "../../ui/values.tsx"
import type { Place } from "./watch.ts"

const COVERAGE = graphql(`
  query ContractCoverage($network: ID!, $address: String!) {
    contracts(network: $network, search: $address, first: 5) {
      edges {
        node {
          address
          coverage {
            error
            implementationOf
            blindSpots
            missingPresets {
              reason
              preset {
                name
                description
              }
            }
          }
        }
      }
    }
  }
`)

const REASONS = { ABSENT: "", PARTIAL: " (in part)", DISABLED: " (disabled)" }

interface Props {
  readonly contract: Place & { readonly monitors: ReadonlyArray<{ readonly revision: string }> }
}

export const Coverage = ({ contract: { network, address, monitors } }: Props) => {
  const { data, error, isFetched, isFetching, refetch } = useApi(COVERAGE, { network, address }, { once: true })
  // A live query would ask a failing node again at each change on the server.
  const revisions = monitors.map(({ revision }) => revision).join()
  const compared = useRef(revisions)
  useEffect(() => {
    if (compared.current !== revisions) void refetch()
    compared.current = revisions
  }, [revisions, refetch])

  const nameOf = useNameOf()
  if (!isFetched) return <p className="muted">Asking the nodes…</p>
  const coverage = data?.contracts.edges.find(({ node }) => node.address === address)?.node.coverage
  if (coverage === null) return <p className="muted">Its network has no presets.</p>
  if (error !== null || coverage?.missingPresets == null) {
    return (
      <div className="contract-coverage">
        <Status tone="warning">Unknown: it could not be inspected</Status>
        <p className="hint">{sentence(error?.message ?? coverage?.error ?? "It is no longer watched.")}</p>
        <Button onPress={() => void refetch()} isPending={isFetching}>
          Try again
        </Button>
      </div>
    )
  }
  const { missingPresets, blindSpots, implementationOf: proxy } = coverage
  if (proxy !== null)
    return (
      <p>
        None. It holds the code of the proxy{" "}
        <Link href={paths.contracts({ network, search: proxy })}>
          {visible(nameOf(proxy, network) ?? shortHex(proxy))}
        </Link>
        , where the presets belong.
      </p>
    )
  return (
    <div className="contract-coverage">
      {missingPresets.length === 0 ? (
        <p>None of those that fit it.</p>
      ) : (
        <ul className="row">
          {missingPresets.map(({ preset, reason }) => (
            <li key={preset.name} title={preset.description}>
              <Badge tone={reason === "ABSENT" ? "neutral" : "warning"}>{preset.name + REASONS[reason]}</Badge>
            </li>
          ))}
        </ul>
      )}
      {blindSpots !== null && blindSpots.length > 0 && (
        <details>
          <summary>{counted(blindSpots.length, "blind spot")}</summary>
          {blindSpots.map((text) => (
            <p key={text} className="hint">
              {visible(text)}
            </p>
          ))}
        </details>
      )}
      {missingPresets.some(({ reason }) => reason !== "DISABLED") && (
        <WithScope scope="ADMIN">
          <LinkButton href={paths.newMonitor({ network, address })}>Add to a watch</LinkButton>
        </WithScope>
      )}
    </div>
  )
}
