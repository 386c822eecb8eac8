// The application of `ovid-bench http` and `tables`, in JavaScript.
import * as ovid from "./ovid.mjs";

class Counter extends ovid.Entity {
  static api = {
    add: ovid.public(["amount", ovid.integer]).returns(ovid.integer),
    value: ovid.query().returns(ovid.integer),
  };

  count = 0;

  /** @param {number} amount */
  add(amount) {
    this.count += amount;
    return this.count;
  }

  value() {
    return this.count;
  }
}

class Board extends ovid.Entity {
  static api = {
    fill: ovid.public(["start", ovid.integer], ["count", ovid.integer]).returns(ovid.integer),
    put: ovid.public(["player", ovid.integer], ["score", ovid.integer]).returns(ovid.integer),
    add: ovid.public(["player", ovid.integer], ["score", ovid.integer]).returns(ovid.integer),
  };

  /** @type {ovid.Table<number, number>} */
  scores = new ovid.Table();

  /**
   * @param {number} start
   * @param {number} count
   */
  fill(start, count) {
    for (let player = start; player < start + count; player++) this.scores.set(player, 0);
    return this.scores.size;
  }

  /**
   * @param {number} player
   * @param {number} score
   */
  put(player, score) {
    this.scores.set(player, score);
    return score;
  }

  /**
   * @param {number} player
   * @param {number} score
   */
  add(player, score) {
    return this.put(player, (this.scores.get(player) ?? 0) + score);
  }
}

const increment = ovid.task({
  timeout: 10,
  uses: [],
  /** @param {number} number */
  run: (_, number) => number + 1,
});

class Steps extends ovid.Workflow {
  static api = {
    start: ovid.public(["number", ovid.integer], ["steps", ovid.integer]).returns(ovid.integer),
  };

  /**
   * @param {number} number
   * @param {number} steps
   */
  async start(number, steps) {
    for (let step = 0; step < steps; step++) number = await this.run(increment, number);
    return number;
  }
}

ovid.serve(import.meta.url, { entities: { Counter, Board, Steps }, tasks: { increment } });
