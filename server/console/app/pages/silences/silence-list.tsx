import { startsLater } from "../../api/incidents.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { SeedRemains } from "../../ui/resource-actions.tsx"
import { Table } from "../../ui/table.tsx"
import { formatLocalTime } from "../../ui/time-field.tsx"
import { toast } from "../../ui/toast.tsx"
import { Time, visible } from "../../ui/values.tsx"
import { idsOf, MatchInWords, Names, RuleWarning, selectsAll } from "../routes/match.tsx"
import { END_SILENCE, SILENCES } from "./operations.ts"

const When = ({ time }: { readonly time: string }) => (
  <>
    <Time value={time} />
    <p className="hint">
      <time dateTime={time}>{formatLocalTime(Date.parse(time))}</time>
    </p>
  </>
)

export const SilenceList = () => {
  const query = useApi(SILENCES, {}, { everyMs: 15_000 })
  const end = useChange(END_SILENCE)
  const mayEdit = useHasScope("OPERATE")
  return (
    <Page
      title="Silences"
      description="A silence keeps matches from destinations, such as Slack, for a while. Other sinks still get them."
      actions={
        mayEdit && (
          <LinkButton variant="primary" href={paths.newSilence()}>
            New silence
          </LinkButton>
        )
      }
    >
      <Loaded query={query}>
        {({ silences }) =>
          silences.length === 0 ? (
            <Empty title="Nothing is silenced">
              A silence suits planned work, or an alert that someone is already handling.
            </Empty>
          ) : (
            <Table
              label="Silences"
              rows={silences.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until))}
              keyOf={({ id }) => id}
              columns={[
                {
                  title: "Silenced",
                  cell: ({ id, match, faults, warning }) => (
                    <>
                      <p className="rule-words">
                        <MatchInWords match={match} isInTable />
                      </p>
                      <p className="hint">{id}</p>
                      {faults && <p className="hint">Also holds faults</p>}
                      <RuleWarning warning={warning ?? (selectsAll(match) ? "it silences every monitor" : null)} />
                    </>
                  ),
                },
                {
                  title: "Destinations",
                  cell: ({ sinks }) => (sinks === null ? "All" : <Names names={idsOf(sinks)} pathOf={paths.sink} />),
                },
                silences.some(startsLater) && {
                  title: "Starts",
                  cell: ({ from }) => (startsLater({ from }) ? <When time={from!} /> : "Has started"),
                },
                {
                  title: "Ends",
                  cell: ({ until }) => <When time={until} />,
                },
                silences.some(({ comment }) => comment) && {
                  title: "Comment",
                  isWide: true,
                  cell: ({ comment }) => comment && visible(comment),
                },
                mayEdit && {
                  title: "Actions",
                  kind: "actions",
                  cell: ({ id, match, seed }) => (
                    <div className="row">
                      <LinkButton href={paths.editSilence(id)} aria-label={`Extend or edit ${id}`}>
                        Extend or edit
                      </LinkButton>
                      <ConfirmButton
                        label="End now"
                        aria-label={`End now: ${id}`}
                        question="End this silence?"
                        onConfirm={() => end.mutateAsync({ id }).then(() => toast("The silence has ended."))}
                      >
                        <p>
                          Destinations get the matches of <MatchInWords match={match} /> again, unless another silence
                          holds. Losses and alerts that still fire are sent at once. Other critical matches are listed
                          in one message.
                        </p>
                        <SeedRemains seed={seed} />
                      </ConfirmButton>
                    </div>
                  ),
                },
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  )
}
