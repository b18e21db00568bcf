// Replaces a page's clocks and timers. Time passes only when a test calls a method of `clock`.
"use strict";
window.clock = (() => {
  let monotonic = 0, wall = 1.8e12, requests = 0, pending = 0;
  const timers = new Set();
  Date.now = () => wall;
  performance.now = () => monotonic;
  window.setTimeout = (call, ms) => timers.add({call, at: monotonic + ms});
  window.setInterval = (call, ms) => timers.add({call, at: monotonic + ms, every: ms});
  AbortSignal.timeout = (ms) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), ms);
    return controller.signal;
  };
  const {fetch} = window;
  window.fetch = (...parameters) => {
    requests++;
    pending++;
    const reply = fetch(...parameters);
    return reply.then((each) => {
      const text = each.text().finally(() => pending--);
      return {ok: each.ok, text: () => text};
    }, (error) => {
      pending--;
      throw error;
    });
  };
  return {
    get requests() { return requests; },
    get pending() { return pending; },
    // Lets time pass, and then runs each timer that is due once, as a throttling browser does.
    advance(ms) {
      monotonic += ms;
      wall += ms;
      for (const timer of [...timers].filter(({at}) => at <= monotonic)) {
        if (timer.every) timer.at = monotonic + timer.every;
        else timers.delete(timer);
        timer.call();
      }
    },
    stopIntervals() {
      for (const timer of timers) if (timer.every) timers.delete(timer);
    },
    // Moves only the wall clock, as a sleep or an adjustment does.
    shift(ms) { wall += ms; },
  };
})();
