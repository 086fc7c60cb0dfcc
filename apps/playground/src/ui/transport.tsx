import type { ReactNode } from 'react';
import { showCount, showTime, startTime } from '../run/script.js';
import { Button, Icon, Select } from './controls.js';
import { speeds } from './player.js';
import type { ViewProps } from './view.js';

/** The controls of time. */
export function Transport({ view }: ViewProps): ReactNode {
  const { player, run, track, cursor, motion, speed, showsHeartbeats, stage } = view;
  const isPlaying = motion === 'playing';
  const { marks } = track;
  return (
    <section className="transport" aria-label="Time">
      <Button label="Back to the start" isInactive={cursor === startTime} onPress={() => player.rewind()}>
        <Icon name="start" />
      </Button>
      <Button label="One message back" isInactive={cursor === startTime} onPress={() => player.stepBack()}>
        <Icon name="back" />
      </Button>
      <Button
        label={isPlaying ? 'Pause time' : 'Play'}
        isPrimary
        onPress={() => (isPlaying ? player.pause() : player.play())}
      >
        <Icon name={isPlaying ? 'pause' : 'play'} />
      </Button>
      <Button label="One message forwards" onPress={() => player.stepForward()}>
        <Icon name="forward" />
      </Button>
      <input
        type="range"
        aria-label="Moment"
        aria-valuetext={showTime(cursor)}
        min={0}
        max={marks.length - 1}
        value={track.markIndexAt(cursor)}
        onChange={({ target }) => void player.seek(marks[target.valueAsNumber]!.time)}
      />
      <span className="clock" data-testid="clock">
        {showTime(cursor)}
      </span>
      {!stage && <span className="events">{showCount(run.events)} events</span>}
      <Select
        label="Speed"
        options={speeds}
        value={speed}
        show={(option) => `${option}×`}
        onChange={(option) => player.setSpeed(option)}
      />
      {!stage && (
        <label className="switch">
          <input
            type="checkbox"
            checked={showsHeartbeats}
            onChange={({ target }) => player.showHeartbeats(target.checked)}
          />
          Heartbeats
        </label>
      )}
    </section>
  );
}
