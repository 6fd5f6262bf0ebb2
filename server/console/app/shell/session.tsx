import { useQuery } from "@tanstack/react-query"
import { type ReactNode, useEffect, useState } from "react"
import { connection } from "../api/follow.ts"
import { graphql } from "../api/graphql.ts"
import { CALLER, queryClient, refresh } from "../api/queries.ts"
import { request } from "../api/request.ts"
import { Store, useStore } from "../api/store.ts"
import { hasToken } from "../api/token.ts"
import { Button } from "../ui/button.tsx"
import { Checkbox, Form, TextField } from "../ui/fields.tsx"
import { Loaded } from "../ui/loaded.tsx"
import { Notice } from "../ui/notice.tsx"
import { toast } from "../ui/toast.tsx"
import { CallerContext } from "./caller.tsx"
import { Logo } from "./logo.tsx"

const ME = graphql(`
  query Me {
    me {
      name
      scope
    }
  }
`)

/**
 * How often the caller is read again, in ms, so that a lowered scope or a removed token shows even if nothing else
 * asks.
 */
const CHECK_MS = 15_000

// The server closes the connection of a token that was removed.
connection.subscribe(() => connection.get() === "lost" && void queryClient.invalidateQueries({ queryKey: CALLER }))

/** Why the last sign-in link failed. */
const linkProblem = new Store<string | null>(null)

const readWithNewToken = () => {
  linkProblem.set(null)
  // An invalidation would keep a first request that is still on its way, although it was sent without the token.
  void queryClient.cancelQueries({ queryKey: CALLER }).then(() => queryClient.invalidateQueries({ queryKey: CALLER }))
  void refresh()
}

session.onChange(readWithNewToken)
session.onLink((problem) => (problem === null ? readWithNewToken() : linkProblem.set(problem)))

interface SignInProps {
  /** Why the token that was given does not sign in. */
  readonly refusal: string
  readonly isChecking: boolean
  readonly onToken: () => void
}

const SignIn = ({ refusal, isChecking, onToken }: SignInProps) => {
  const [token, setText] = useState("")
  const [isRemembered, setRemembered] = useState(false)
  const [isEdited, setEdited] = useState(false)
  const problem = useStore(linkProblem)
  const submit = () => {
    // A header can hold no other characters, and a paste can bring invisible ones.
    session.signIn(
      token
        .replace(/^\s*bearer\s/i, "")
        .replaceAll(/[^ -~]/g, "")
        .trim(),
      isRemembered,
    )
    setEdited(false)
    linkProblem.set(null)
    onToken()
  }
  return (
    <main className="gate">
      <h1>
        <Logo />
      </h1>
      {problem !== null && <Notice tone="bad">{problem}</Notice>}
      <Form onSubmit={submit}>
        <TextField
          label="API token"
          type="password"
          autoFocus
          isRequired
          value={token}
          onChange={(value) => (setText(value), setEdited(true))}
          description="The server's API token, or a named token with at least the scope read."
          error={hasToken() && !isEdited && !isChecking ? refusal : undefined}
        />
        <Checkbox isSelected={isRemembered} onChange={setRemembered}>
          Remember it in this browser
        </Checkbox>
        <Button type="submit" variant="primary" isPending={isChecking}>
          Sign in
        </Button>
      </Form>
      <p className="muted">
        If you have no token, open the link that the server printed at its start, or ask whoever runs the server.
      </p>
    </main>
  )
}

/** Asks for a token if the server needs one, and provides the caller. */
export const Session = ({ children }: { readonly children: ReactNode }) => {
  const query = useQuery({
    queryKey: CALLER,
    queryFn: async () => {
      await session.ready
      return request(ME, {}, AbortSignal.timeout(CHECK_MS)).then(
        ({ me }) => me,
        (error) => (error.code === "UNAUTHENTICATED" ? null : Promise.reject(error)),
      )
    },
    refetchInterval: ({ state }) =>
      state.data !== null && state.data?.scope !== "SUBSCRIBE" && (state.status === "error" ? 2_000 : CHECK_MS),
  })
  const problem = useStore(linkProblem)
  const isForFeed = query.data?.scope === "SUBSCRIBE"
  const isSignedIn = query.data != null && !isForFeed
  useEffect(() => {
    if (problem === null || !isSignedIn) return
    // A server without tokens needs no link.
    if (hasToken()) toast(`${problem} You are still signed in.`, "bad")
    linkProblem.set(null)
  }, [problem, isSignedIn])
  if (query.data === null || isForFeed) {
    const refusal = isForFeed
      ? "This token has the scope subscribe, which can read no page. Use one with at least the scope read."
      : "The server does not accept this token."
    return (
      <SignIn
        refusal={refusal}
        isChecking={query.isFetching}
        onToken={() => void queryClient.refetchQueries({ queryKey: CALLER })}
      />
    )
  }
  if (query.data !== undefined) return <CallerContext value={query.data}>{children}</CallerContext>
  return (
    <main className="gate">
      <h1>
        <Logo />
      </h1>
      <Loaded query={query}>{() => null}</Loaded>
    </main>
  )
}
