import { useMutation } from "@tanstack/react-query"
import { useState } from "react"
import { useLocation } from "wouter"
import { refresh } from "../api/queries.ts"
import { Button } from "./button.tsx"
import { Dialog } from "./dialog.tsx"
import { Checkbox } from "./fields.tsx"
import { Notice } from "./notice.tsx"
import { toast } from "./toast.tsx"

/* What the pages of networks and sinks share. */

interface PauseProps {
  readonly name: string
  readonly state: string
  /** What a pause does. */
  readonly children: string
  readonly onPause: () => Promise<unknown>
  readonly onResume: () => Promise<unknown>
}

/** One button for both steps, so that it keeps the focus. */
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
        <Dialog title={`Pause ${name}?`} role="alertdialog" onClose={close}>
          <p>{children}</p>
          <div className="row end">
            <Button autoFocus onPress={close}>
              Cancel
            </Button>
            <Button variant="primary" onPress={() => (close(), step.mutate(true))}>
              Pause
            </Button>
          </div>
        </Dialog>
      )}
    </>
  )
}

interface DeleteProps {
  readonly name: string
  /** What is lost. */
  readonly children: string
  readonly onDelete: (discard: boolean) => Promise<unknown>
  /** The page that follows. */
  readonly next: string
}

const backlogIn = (message: string) => / still (.*); delete it with discard/.exec(message)?.[1]

const DeleteDialog = ({ name, children, onDelete, next, onClose }: DeleteProps & { readonly onClose: () => void }) => {
  const [, navigate] = useLocation()
  const [backlog, setBacklog] = useState<string>()
  const [isDiscarded, setDiscarded] = useState(false)
  const { mutate, isPending, error } = useMutation({
    mutationFn: () => onDelete(isDiscarded),
    onSuccess: () => (toast(`${name} is deleted.`), navigate(next), void refresh()),
    onError: ({ message }) => setBacklog(backlogIn(message) ?? backlog),
  })
  return (
    <Dialog title={`Delete ${name}?`} role="alertdialog" onClose={onClose}>
      <p>{children}</p>
      {error && backlogIn(error.message) === undefined && (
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
      <div className="row end">
        <Button autoFocus onPress={onClose}>
          Cancel
        </Button>
        <Button variant="danger" isPending={isPending} onPress={() => mutate()}>
          Delete
        </Button>
      </div>
    </Dialog>
  )
}

/** It offers to discard undelivered matches only once the server has said that there are some. */
export const DeleteButton = (props: DeleteProps) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button onPress={() => setOpen(true)}>Delete</Button>
      {isOpen && <DeleteDialog {...props} onClose={() => setOpen(false)} />}
    </>
  )
}
