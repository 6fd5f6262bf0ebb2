import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useHold } from "../../api/hold.ts"
import { useApi } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { DefinitionSection } from "../../ui/definition.tsx"
import { Faults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { plottedCounts, useFittingPeriod, useMatchCounts } from "../../ui/match-counts.ts"
import { NextStep } from "../../ui/next-step.tsx"
import { Facts, Page, Section } from "../../ui/page.tsx"
import { CountPlot } from "../../ui/plots.tsx"
import { DeleteButton, PauseButton } from "../../ui/resource-actions.tsx"
import { configFacts } from "../../ui/schema-form/config-facts.tsx"
import { counted, ExternalLink, sentence, Time } from "../../ui/values.tsx"
import { NewestMatches } from "../matches/newest-matches.tsx"
import { NetworkDefinition } from "./definition.ts"
import { Recheck, RecheckProgress } from "./recheck.tsx"
import { Rewind } from "./rewind.tsx"
import { Blocks, lagText, NETWORKS, networkState, NoSuchNetwork } from "./state.tsx"

const NETWORK = graphql(
  `
    query NetworkPage($id: ID!) {
      network(id: $id) {
        id
        state
        error
        errorCode
        isLate
        lag
        lagSeconds
        isChain
        waitingFor
        monitorCount
        deadLetterCount
        head {
          primary
        }
        checkpoint {
          updatedAt
          cursor {
            primary
          }
        }
        recheck {
          ...RecheckProgress
        }
      }
    }
  `,
  [RecheckProgress],
)

/** The query for a network's settings. It is apart from that of its state, as thousands of names need no polling. */
const SETTINGS = graphql(
  `
    query NetworkSettings($id: ID!) {
      network(id: $id) {
        ...NetworkDefinition
      }
    }
  `,
  [NetworkDefinition],
)

const PAUSE = graphql(`
  mutation PauseNetwork($id: ID!) {
    pauseNetwork(id: $id) {
      id
    }
  }
`)

const RESUME = graphql(`
  mutation ResumeNetwork($id: ID!) {
    resumeNetwork(id: $id) {
      id
    }
  }
`)

const DELETE = graphql(`
  mutation DeleteNetwork($id: ID!, $discard: Boolean) {
    deleteNetwork(id: $id, discard: $discard)
  }
`)

type Network = NonNullable<ResultOf<typeof NETWORK>["network"]>

const Reading = ({
  id,
  head,
  checkpoint,
  lag,
  lagSeconds,
  isChain,
  waitingFor,
  monitorCount,
  deadLetterCount,
}: Network) => (
  <Facts
    items={[
      ["Head", <Blocks key="head" value={head?.primary} />],
      [
        "Checkpoint",
        <>
          <Blocks value={checkpoint?.cursor.primary} />
          {checkpoint && (
            <span className="muted">
              {" · "}
              <Time value={checkpoint.updatedAt} />
            </span>
          )}
        </>,
      ],
      ["Lag", lagText({ lag, lagSeconds, isChain })],
      ["Waits for", waitingFor && sentence(waitingFor)],
      [
        "Monitors",
        monitorCount === 0 ? (
          "0"
        ) : (
          <Link key="link" href={paths.monitors({ network: id })}>
            {counted(monitorCount, "monitor")}
          </Link>
        ),
      ],
      [
        "Dead letters",
        deadLetterCount === 0 ? (
          "0"
        ) : (
          <Link key="link" href={paths.deadLetters({ network: id })}>
            {counted(deadLetterCount, "dead letter")}
          </Link>
        ),
      ],
    ]}
  />
)

const Settings = ({ module, seed, config, explorer, names, journalDepth }: NetworkDefinition) => {
  const named = Object.keys(names ?? {}).length
  return (
    <Facts
      items={[
        ["Plugin", module],
        ["Seed", seed && <code key="seed">{seed}</code>],
        ...configFacts(config),
        [
          "Explorer",
          explorer && (
            <ExternalLink key="link" href={explorer}>
              {explorer}
            </ExternalLink>
          ),
        ],
        ["Names", named > 0 && counted(named, "address", "addresses")],
        ["Journal depth", journalDepth !== null && counted(journalDepth, "block")],
      ]}
    />
  )
}

const MatchesOverTime = ({ id }: { readonly id: string }) => {
  const period = useFittingPeriod(undefined)
  return (
    <Loaded query={useMatchCounts(period, { network: id })}>
      {(counts) => (
        <div className="panel padded">
          <p className="muted">{period.label}</p>
          <CountPlot label={`Matches in the ${period.label.toLowerCase()}`} counts={plottedCounts(counts)} />
        </div>
      )}
    </Loaded>
  )
}

export default function NetworkPage({ id }: { readonly id: string }) {
  const query = useApi(NETWORK, { id }, { everyMs: 5_000 })
  const settings = useApi(SETTINGS, { id })
  const network = query.data?.network
  const seed = settings.data?.network?.seed
  const isHeld = useHold({ enabled: network?.state === "PAUSED" }).data?.hold?.networks.includes(id) === true
  const actions = network && (
    <>
      {isHeld && network.state === "PAUSED" ? (
        <LinkButton href={paths.overview()}>Open the hold</LinkButton>
      ) : (
        <WithScope scope="OPERATE">
          <PauseButton
            name={id}
            state={network.state}
            onPause={() => request(PAUSE, { id })}
            onResume={() => request(RESUME, { id })}
          >
            Its monitors see nothing until you resume it. It then continues where it stopped.
          </PauseButton>
        </WithScope>
      )}
      <WithScope scope="ADMIN">
        <DeleteButton
          name={id}
          seed={seed}
          next={paths.networks()}
          onDelete={(discard) => request(DELETE, { id, discard })}
        >
          Its settings, checkpoint and matches are lost.
        </DeleteButton>
        <LinkButton variant="primary" href={paths.editNetwork(id)}>
          Edit
        </LinkButton>
      </WithScope>
    </>
  )
  return (
    <Page title={id} parent={NETWORKS} badges={network && <Badge {...networkState(network)} />} actions={actions}>
      <Loaded query={query}>
        {() =>
          network == null ? (
            <NoSuchNetwork />
          ) : (
            <>
              <NextStep network={id} />
              <Faults kind="NETWORK" resource={id} />
              <div className="columns">
                <Section title="Reading">
                  <div className="panel padded">
                    <Reading {...network} />
                  </div>
                </Section>
                <DefinitionSection kind="NETWORK" id={id}>
                  <Loaded query={settings}>{(read) => read.network && <Settings {...read.network} />}</Loaded>
                </DefinitionSection>
              </div>
              <NewestMatches network={id} />
              <Section title="Matches over time">
                <MatchesOverTime id={id} />
              </Section>
              <Recheck id={id} recheck={network.recheck} />
              <Rewind id={id} />
            </>
          )
        }
      </Loaded>
    </Page>
  )
}
