import { useMutation } from "@tanstack/react-query"
import { useState } from "react"
import { useLocation } from "wouter"
import { refresh } from "../api/queries.ts"
import { Button } from "./button.tsx"
import { Question } from "./dialog.tsx"
import { Checkbox } from "./fields.tsx"
import { Notice } from "./notice.tsx"
import { toast } from "./toast.tsx"

/* What the pages of networks, sinks and monitors share. */

interface PauseProps {
  readonly name: string
  readonly state: string
  /** What a pause does. */
  readonly children: string
  readonly onPause: () => Promise<unknown>
  readonly onResume: () => Promise<unknown>
}

/** A button that pauses or resumes a resource. One button does both, so that it keeps the focus. */
export const PauseButton = ({ name, state, children, onPause, onResume }: PauseProps) => {
  const [isAsking, setAsking] = useState(false)
  const step = useMutation({
    mutationFn: (isPause: boolean) => (isPause ? onPause() : onResume()),
    onSuccess: (_, isPause) => toast(`${name} is ${isPause ? "paused" : "resumed"}.`),
    onError: ({ message }) => toast(message, "bad"),
    onSettled: () => refresh(),
  })
  const resume = state === "PAUSED" ? "Resume" : state === "FAILED" ? "Restart" : undefined
  const close = () => setAsking(false)
  return (
    <>
      <Button isPending={step.isPending} onPress={() => (resume ? step.mutate(false) : setAsking(true))}>
        {resume ?? "Pause"}
      </Button>
      {isAsking && (
        <Question
          title={`Pause ${name}?`}
          label="Pause"
          variant="primary"
          onConfirm={() => (close(), step.mutate(true))}
          onClose={close}
        >
          <p>{children}</p>
        </Question>
      )}
    </>
  )
}

interface DeleteProps {
  readonly name: string
  /** What is lost. */
  readonly children: string
  readonly seed: string | null | undefined
  readonly onDelete: (discard: boolean) => Promise<unknown>
  /** The page that follows. */
  readonly next: string
}

/** Reminds someone who deletes a resource to remove it from its seed too. */
export const SeedRemains = ({ seed }: Pick<DeleteProps, "seed">) =>
  seed != null && (
    <p>
      Also remove it from the seed <code>{seed}</code>, or it can come back.
    </p>
  )

/**
 * A button that deletes a resource after a question. It offers to discard undelivered matches only once the server has
 * said that there are some.
 */
export const DeleteButton = ({ name, children, seed, onDelete, next }: DeleteProps) => {
  const [, navigate] = useLocation()
  const [isOpen, setOpen] = useState(false)
  const [backlog, setBacklog] = useState<string>()
  const [isDiscarded, setDiscarded] = useState(false)
  const { mutate, isPending, error, reset } = useMutation({
    mutationFn: () => onDelete(isDiscarded),
    onSuccess: () => (toast(`${name} is deleted.`), navigate(next), void refresh()),
    onError: (refusal) => (isOpen ? setBacklog(refusal.backlog ?? backlog) : toast(refusal.message, "bad")),
  })
  return (
    <>
      <Button onPress={() => (reset(), setBacklog(undefined), setDiscarded(false), setOpen(true))}>Delete</Button>
      {isOpen && (
        <Question
          title={`Delete ${name}?`}
          label="Delete"
          isPending={isPending}
          onConfirm={() => mutate()}
          onClose={() => setOpen(false)}
        >
          <p>{children}</p>
          <SeedRemains seed={seed} />
          {error && error.backlog === undefined && (
            <Notice tone="bad" title="Not deleted">
              {error.message}
            </Notice>
          )}
          {backlog !== undefined && (
            <>
              <Notice tone="bad" title="Not deleted">
                It still {backlog}.
              </Notice>
              <Checkbox isSelected={isDiscarded} onChange={setDiscarded}>
                Discard them. They are never delivered.
              </Checkbox>
            </>
          )}
        </Question>
      )}
    </>
  )
}
