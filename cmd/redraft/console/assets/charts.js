// Shows the values of a chart at the time under the pointer. The tooltip is outside <main>, so it stays when console.js replaces the charts.
"use strict";
{
  const tooltip = document.getElementById("tooltip"), cursor = document.getElementById("cursor");
  const markReach = 6; // how many pixels from an election's marker its text appears
  let pointer;

  const element = (tag, className, ...children) => {
    const created = Object.assign(document.createElement(tag), {className});
    created.append(...children);
    return created;
  };

  // describe returns the lines of the tooltip for a chart. age is the number of steps before the newest value, and x the position of the
  // pointer, from 0 to 1.
  const describe = (chart, time, age, x, width) => {
    const values = [...chart.querySelectorAll(".legend li[data-values]")].map(series => element("li", series.className,
      element("span", "", series.firstElementChild.textContent), " ", element("b", "", series.dataset.values.split("|").at(-1 - age) || "–")));
    const elections = [...chart.querySelectorAll("path.election")].filter(mark => Math.abs(mark.dataset.x - x) * width <= markReach);
    return [element("b", "", time), element("ul", "legend", ...values), ...elections.map(mark => element("p", "", mark.dataset.text))];
  };

  const show = () => {
    const plot = pointer && document.elementFromPoint(pointer.x, pointer.y)?.closest("svg.curves");
    const times = plot?.closest(".charts").dataset.times.split("|") ?? [];
    tooltip.hidden = cursor.hidden = times.length < 2;
    if (tooltip.hidden) return;
    const box = plot.getBoundingClientRect(), last = times.length - 1;
    const x = Math.min(1, Math.max(0, (pointer.x - box.left) / box.width)), step = Math.round(x * last);
    tooltip.replaceChildren(...describe(plot.closest(".chart"), times[step], last - step, x, box.width));
    const left = box.left + box.width * step / last, gap = 12;
    Object.assign(cursor.style, {left: left + "px", top: box.top + "px", height: box.height + "px"});
    const fitsRight = left + gap + tooltip.offsetWidth <= document.documentElement.clientWidth;
    tooltip.style.left = Math.max(0, fitsRight ? left + gap : left - gap - tooltip.offsetWidth) + "px";
    tooltip.style.top = Math.max(0, Math.min(box.top, innerHeight - tooltip.offsetHeight)) + "px";
  };

  for (const name of ["pointermove", "pointerdown"]) addEventListener(name, e => { pointer = {x: e.clientX, y: e.clientY}; show(); });
  document.documentElement.addEventListener("mouseleave", () => { pointer = null; show(); });
  addEventListener("scroll", show);
  new MutationObserver(show).observe(document.querySelector("main"), {childList: true});
}
